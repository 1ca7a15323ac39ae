// Goal: the programs in examples/uses are safe to copy. Method: they run as a reader would start them, all at once on one
// cluster of three. Each scenario starts a slow task and waits at `disruption()`. Every member is then stopped in turn, the
// last one for good, and a whole lease TTL passes. The scenarios check what survived, and end their programs with signals.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, get, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { METHODS, type SimpleClient } from '../../../../src/client/index.js'
import { TestCluster } from '../../../../src/index.js'
import { eventually } from '../../../support/until.js'

const EXAMPLES = resolve(import.meta.dirname, '../../../../examples/uses')
const TTL_SECONDS = 6

let cluster: TestCluster
let etcd: SimpleClient
let directory: string
const children: ChildProcess[] = []
const servers: Server[] = []

const untilCount = (prefix: string, count: number): Promise<void> =>
  eventually(async () => expect(await etcd.count({ prefix })).toBe(count))
const linesOf = (name: string): string[] => {
  const file = join(directory, name)
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []
}
const touch = (name: string): void => writeFileSync(join(directory, name), '')

function run(program: string, ...words: string[]) {
  const env = {
    ...process.env,
    ETCDCTL_ENDPOINTS: cluster.endpoints.join(),
    LEASE_TTL_SECONDS: String(TTL_SECONDS),
  }
  const file = join(EXAMPLES, `${program}.mjs`)
  const child = spawn(process.execPath, [file, ...words], { env, cwd: directory })
  children.push(child)
  let output = ''
  child.stdout.on('data', (data) => {
    output += data
  })
  child.stderr.resume()
  // The pipes close only when the program's commands have exited too.
  const exited = once(child, 'close').then(([code]) => code)
  return {
    exited,
    output: () => output,
    prints: (part: string) => eventually(() => expect(output).toContain(part)),
    signal: (name: NodeJS.Signals) => {
      child.kill(name)
      return exited
    },
  }
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  servers.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

type Scenario = (disruption: () => Promise<void>) => Promise<void>

const lock: Scenario = async (disruption) => {
  const slow = `trap 'echo stopping; until [ -e lock.go ]; do sleep 0.1; done; exit 7' TERM
    echo started; sleep 600 & wait`
  const first = run('lock', 'report', 'sh', '-c', slow)
  await first.prints('started')
  const stubborn = 'trap "echo ignored" TERM; echo started; while :; do sleep 1; done'
  const second = run('lock', 'report', 'sh', '-c', stubborn)
  await untilCount('report/', 2)
  const holders = await etcd.list({ prefix: 'report/' })
  await disruption()
  const exited = first.signal('SIGTERM')
  await first.prints('stopping')
  expect(await etcd.list({ prefix: 'report/' })).toEqual(holders)
  expect(second.output()).toBe('')
  touch('lock.go')
  expect(await exited).toBe(7)
  await second.prints('started')
  void second.signal('SIGTERM')
  await second.prints('ignored')
  // Resolves only if the command has been killed too.
  await second.signal('SIGKILL')
}

const lostLock: Scenario = async (disruption) => {
  const holder = run('lock', 'lost', 'sh', '-c', 'trap "" TERM; echo started; sleep 600; true')
  await holder.prints('started')
  const [entry] = await etcd.list({ prefix: 'lost/' })
  await etcd.rpc.call(METHODS.leaseRevoke, { ID: entry?.lease as never })
  await disruption()
  expect(await holder.exited).toBe(137)
}

const queue: Scenario = async (disruption) => {
  const script = `#!/bin/sh
    echo "$1" >> runs
    case $1 in
      slow) until [ -e queue.go ]; do sleep 0.2; done;;
      endless) sleep 600;;
      failing) exit 1;;
    esac`
  writeFileSync(join(directory, 'task'), script, { mode: 0o755 })
  const workers = [run('queue', 'work', 'q', './task'), run('queue', 'work', 'q', './task')]
  expect(await run('queue', 'add', 'q', 'slow').exited).toBe(0)
  await eventually(() => expect(linesOf('runs')).toEqual(['slow']))
  await disruption()
  touch('queue.go')
  await untilCount('queues/q/', 0)
  expect(linesOf('runs')).toEqual(['slow'])
  expect(await workers[0]?.signal('SIGINT')).toBe(0)
  // A failing task does not block the next one, and an interrupted task stays in the queue.
  const tasks = etcd.namespace('queues/q/tasks/')
  await tasks.txn({
    do: [
      { put: '0', value: 'failing' },
      { put: '00', value: 'endless' },
    ],
  })
  await eventually(() => expect(linesOf('runs')).toEqual(['slow', 'failing', 'endless']))
  expect(await workers[1]?.signal('SIGTERM')).toBe(0)
  expect((await tasks.list({ prefix: '' })).map(({ value }) => value)).toEqual([
    'endless',
    'failing',
  ])
  expect(await etcd.count({ prefix: 'queues/q/taken/' })).toBe(0)
}

const election: Scenario = async (disruption) => {
  const first = run('election', 'primary', 'one')
  await first.prints('one is the leader')
  const second = run('election', 'primary', 'two')
  await untilCount('primary/', 2)
  await disruption()
  expect([first.output(), second.output()]).toEqual(['one is the leader\n', ''])
  expect(await first.signal('SIGINT')).toBe(0)
  expect(first.output()).toBe('one is the leader\none is no longer the leader\n')
  await second.prints('two is the leader')
  expect(await second.signal('SIGTERM')).toBe(0)
}

const barrier: Scenario = async (disruption) => {
  const interrupted = run('barrier', 'start', '2')
  await untilCount('barriers/start/waiting/', 1)
  expect(await interrupted.signal('SIGTERM')).toBe(143)
  expect(await etcd.count({ prefix: 'barriers/start/' })).toBe(0)
  const early = run('barrier', 'start', '2')
  await untilCount('barriers/start/waiting/', 1)
  await disruption()
  expect(await etcd.count({ prefix: 'barriers/start/' })).toBe(1)
  const late = run('barrier', 'start', '2')
  expect([await early.exited, await late.exited]).toEqual([0, 0])
}

const configuration: Scenario = async (disruption) => {
  const settings = () => JSON.parse(linesOf('settings.json').join(''))
  await etcd.put('settings/colour', 'green')
  const program = run('configuration', 'settings/', 'settings.json')
  await program.prints('wrote 1 settings')
  expect(settings()).toEqual({ colour: 'green' })
  await disruption()
  // The program is too slow to see these changes before they are compacted.
  void program.signal('SIGSTOP')
  await etcd.txn({ do: [{ put: 'settings/size', value: '7' }, { delete: 'settings/colour' }] })
  const revision = await etcd.put('settings/size', '8')
  await etcd.rpc.call(METHODS.compact, { revision: revision as never })
  void program.signal('SIGCONT')
  await eventually(() => expect(settings()).toEqual({ size: '8' }))
  expect(await program.signal('SIGTERM')).toBe(0)
  expect(program.output()).not.toContain('wrote 2 settings')
}

const discovery: Scenario = async (disruption) => {
  let status = 200
  let finishSlow: (() => void) | undefined
  const service = await serve((request, response) => {
    const respond = () => void response.writeHead(status).end(`registered ${request.url}`)
    if (request.url === '/slow') finishSlow = respond
    else respond()
  })
  const other = await serve((_request, response) => response.end('not registered'))
  await etcd.put('services/web/typo', 'not a URL')
  const registration = run('register', 'web', `http://${service}`)
  const balancer = run('balance', 'web')
  await balancer.prints('listening on port')
  const port = /port (\d+)/.exec(balancer.output())?.[1]
  const ask = (path: string): Promise<string> =>
    new Promise((done, fail) => {
      const request = get({ host: '127.0.0.1', port, path, agent: false })
      request.on('response', (response) => done(text(response))).on('error', fail)
    })
  const responds = (body: string) => eventually(async () => expect(await ask('/page')).toBe(body))
  await responds('registered /page')
  expect(await ask(`//${other}/`)).toBe(`registered //${other}/`)
  expect(await ask(`http://${other}/`)).toBe('the request target must be a path\n')
  const slow = ask('/slow')
  await eventually(() => expect(finishSlow).toBeDefined())
  await disruption()
  expect(registration.output()).toBe(`registered services/web/${service}\n`)
  status = 500
  await responds('no server is registered\n')
  status = 200
  await responds('registered /page')
  expect(await registration.signal('SIGINT')).toBe(0)
  expect(await etcd.count(`services/web/${service}`)).toBe(0)
  const exited = balancer.signal('SIGTERM')
  await balancer.prints('draining')
  finishSlow?.()
  expect([await slow, await exited]).toEqual(['registered /slow', 0])
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'lock: the next command starts only after the previous one has exited': lock,
  'lock: the command is killed when the lock is lost': lostLock,
  'queue: a slow task runs once, and unfinished tasks stay in the queue': queue,
  'election: the leader stays until it resigns': election,
  'barrier: only processes that still wait are counted': barrier,
  'configuration: the file follows whole transactions': configuration,
  'register and balance: requests reach only healthy, registered servers': discovery,
}

async function disrupt(): Promise<void> {
  // Each connection of each program is lost once.
  for (const index of [0, 1]) {
    await cluster.stopMember(index)
    await cluster.startMember(index)
  }
  await cluster.stopMember(2)
  // Once this lease has expired, so has every older one that was not renewed.
  const { ID } = await eventually(() => etcd.rpc.call(METHODS.leaseGrant, { TTL: TTL_SECONDS }))
  await eventually(() => etcd.put('canary', '', { lease: ID }))
  await untilCount('canary', 0)
}

const outcomes = new Map<string, Promise<void>>()

beforeAll(async () => {
  cluster = await TestCluster.start({ size: 3 })
  etcd = cluster.client({ timeoutMs: 30_000 })
  directory = mkdtempSync(join(tmpdir(), 'uses-'))
  const arrivals = Object.entries(SCENARIOS).map(
    ([name, scenario]) =>
      new Promise<void>((arrive) => {
        const outcome = scenario(() => {
          arrive()
          return disrupted
        })
        // A scenario that fails early must not block the others.
        outcome.catch(() => arrive())
        outcomes.set(name, outcome)
      }),
  )
  const disrupted: Promise<void> = Promise.all(arrivals).then(disrupt)
  await disrupted
})

afterAll(async () => {
  for (const child of children) child.kill('SIGKILL')
  for (const server of servers) server.close().closeAllConnections()
  await cluster.stop()
  rmSync(directory, { recursive: true, force: true })
})

test.each(Object.keys(SCENARIOS))('%s', (name) => outcomes.get(name))
