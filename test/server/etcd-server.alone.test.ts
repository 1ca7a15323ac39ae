// Goal: a start that fails in any phase leaves nothing open, so the same process can start again
// immediately. Method: start a full server on loopback with each kind of fault, and then without
// it. The same holds for a stop during a repair, which the metrics port outlives.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
} from '../../src/base/fault-injection/failpoints.js'
import { parseServerConfig } from '../../src/config/parse-config.js'
import { EtcdServer } from '../../src/server/etcd-server.js'
import { LIVE } from '../../src/store/backend/engine-names.js'
import { promisedVoid } from '../../src/store/backend/promised.js'
import { CorruptSegment } from '../../src/store/segments/corrupt-segment.js'
import { PutRequest } from '../../src/wire/rpc.js'
import { freePort } from '../suites/interop/support/ports.js'

const quiet = {
  isDebugEnabled: false,
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
}

const parent = resolve('.tmp')
let directory = ''
let blockers: Server[] = []

beforeEach(() => {
  mkdirSync(parent, { recursive: true })
  directory = mkdtempSync(join(parent, 'server-'))
})

afterEach(() => {
  for (const blocker of blockers) blocker.close()
  blockers = []
  rmSync(directory, { recursive: true, force: true })
})

async function taken(): Promise<{ port: number; release: () => Promise<void> }> {
  const server = createServer()
  blockers.push(server)
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  const port = (server.address() as { port: number }).port
  return { port, release: () => new Promise((done) => server.close(() => done())) }
}

/** Ports to listen on; 0 = any. */
const ANY = { client: 0, peer: 0, metrics: 0 }

type Ports = typeof ANY

function configOf(ports: Ports, more: readonly string[] = []) {
  const peer = `http://127.0.0.1:${ports.peer}`
  const client = `http://127.0.0.1:${ports.client}`
  const outcome = parseServerConfig(
    [
      ...['--data-dir', join(directory, 'data'), '--initial-cluster', `default=${peer}`],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-metrics-urls', `http://127.0.0.1:${ports.metrics}`, '--enable-v2', ...more],
    ],
    {},
    (path) => readFileSync(path),
    () => undefined,
  )
  if (outcome.kind !== 'run') throw new Error(JSON.stringify(outcome))
  return outcome.config
}

const start = (ports: Ports, more?: readonly string[]) =>
  EtcdServer.start({ config: configOf(ports, more), log: quiet, onEnd: () => undefined })

/** The handles that keep this process alive: sockets and timers by kind. */
const resources = (): readonly string[] =>
  process.getActiveResourcesInfo().filter((kind) => /Timeout|TCP|Pipe|Worker/.test(kind))

/** The test runner's own handles. It sometimes has one extra timer. */
async function settled(): Promise<readonly string[]> {
  let fewest: readonly string[] | undefined
  for (let look = 0; look < 5; look++) {
    await sleep(20)
    const now = resources()
    if (fewest === undefined || now.length < fewest.length) fewest = now
  }
  return fewest ?? []
}

async function expectNothingOpen(before: readonly string[]) {
  const untilMs = performance.now() + 10_000
  let more: string[]
  do {
    await sleep(20)
    const known = [...before]
    more = resources().filter((kind) => {
      const at = known.indexOf(kind)
      if (at >= 0) known.splice(at, 1)
      return at < 0
    })
  } while (more.length > 0 && performance.now() < untilMs)
  expect(more).toEqual([])
}

async function expectStarts(ports: Ports) {
  const before = await settled()
  const server = await start(ports)
  const answer = await fetch(`http://${server.clientAddresses[0]}/v2/keys/greeting`, {
    method: 'PUT',
    body: new URLSearchParams({ value: 'hello' }),
    headers: { connection: 'close' },
  })
  expect(answer.ok).toBe(true)
  await answer.text()
  await server.stop()
  await expectNothingOpen(before)
}

function fillDisk(terms: string) {
  const nothing = () => undefined
  const effects = { random: () => 0, sleep: nothing, panic: nothing, print: nothing }
  enableFailpoints({ ...effects, delay: () => nothing })
  armFailpoint('diskNoSpace', terms)
}

test.each([
  'client',
  'peer',
  'metrics',
] as const)('a start fails cleanly if the %s port is in use', async (side) => {
  const blocker = await taken()
  const before = await settled()
  await expect(start({ ...ANY, [side]: blocker.port })).rejects.toThrow('address already in use')
  await expectNothingOpen(before)
  expect(readdirSync(directory)).toEqual([])
  await blocker.release()
  await expectStarts({ ...ANY, [side]: blocker.port })
})

test('a start fails cleanly with an invalid certificate', async () => {
  const file = join(directory, 'bad.pem')
  writeFileSync(file, 'no certificate')
  const before = await settled()
  const secure = [
    ...['--cert-file', file, '--key-file', file],
    ...['--listen-client-urls', 'https://127.0.0.1:0'],
  ]
  await expect(start(ANY, secure)).rejects.toThrow()
  await expectNothingOpen(before)
  await expectStarts(ANY)
})

test.each([
  ['before the WAL exists', 'return', 'no space left'],
  ['once the WAL exists', '1*off->return', 'no space left'],
])('a start fails cleanly if the disk is full %s', async (_when, terms, message) => {
  const before = await settled()
  fillDisk(terms)
  try {
    await expect(start(ANY)).rejects.toThrow(message)
  } finally {
    disarmFailpoint('diskNoSpace')
  }
  await expectNothingOpen(before)
  await expectStarts(ANY)
})

test('a write waits while the disk is full, and a shutdown fails it', async () => {
  const before = await settled()
  const onEnd = vi.fn()
  const server = await EtcdServer.start({ config: configOf(ANY), log: quiet, onEnd })
  const putOnFullDisk = async (): Promise<{ isStored: Promise<boolean> }> => {
    fillDisk('return')
    const request = PutRequest.encode({ key: Uint8Array.of(1) })
    const isStored = new Promise<boolean>((resolve) =>
      server.member.propose('put', request, ({ kind }) => resolve(kind === 'applied')),
    )
    await vi.waitUntil(() => server.member.health.state === 'disk_full', 60_000)
    return { isStored }
  }
  try {
    const first = await putOnFullDisk()
    disarmFailpoint('diskNoSpace')
    expect(await first.isStored).toBe(true)
    await promisedVoid((done) => server.member.backend.flush(true, done))
    await vi.waitUntil(() => server.member.space?.rejectsGrowth === false, 60_000)
    const second = await putOnFullDisk()
    await server.stop()
    expect(await Promise.race([second.isStored, false])).toBe(false)
  } finally {
    disarmFailpoint('diskNoSpace')
  }
  expect(onEnd).not.toHaveBeenCalled()
  await expectNothingOpen(before)
  await expectStarts(ANY)
})

test('a full disk at shutdown is logged, and leaves nothing open', async () => {
  const error = vi.fn()
  const server = await EtcdServer.start({
    config: configOf(ANY),
    log: { ...quiet, error },
    onEnd: () => undefined,
  })
  const before = await settled()
  fillDisk('return')
  try {
    await server.stop()
  } finally {
    disarmFailpoint('diskNoSpace')
  }
  const reason = expect.stringMatching(/^wal: write failed: write .*: ENOSPC: no space left/)
  expect(error.mock.calls).toEqual([['failed to flush and close the WAL', { error: reason }]])
  await expectNothingOpen(before.filter((kind) => !kind.includes('TCP')))
  await expectStarts(ANY)
})

test('a start fails cleanly with a corrupt backend, and succeeds once it is repaired', async () => {
  await expectStarts(ANY)
  const current = join(directory, 'data', 'member', LIVE, 'CURRENT')
  const whole = readFileSync(current)
  writeFileSync(current, 'MANIFEST-999999\n')
  const before = await settled()
  await expect(start(ANY, ['--auto-repair=false'])).rejects.toThrow()
  await expectNothingOpen(before)
  writeFileSync(current, whole)
  await expectStarts(ANY)
})

test('a start fails if another server in the process uses the data directory', async () => {
  const server = await start(ANY)
  await expect(start(ANY)).rejects.toThrow('locked')
  await server.stop()
  await expectStarts(ANY)
})

test('a member that waits for a repair is live, and can be stopped', async () => {
  const before = await settled()
  const ports = [await freePort(), await freePort()]
  const cluster = ports.map((port, at) => `m${at}=http://127.0.0.1:${port}`).join(',')
  const startMember = (at: number): Promise<EtcdServer> =>
    start({ ...ANY, peer: ports[at] ?? 0 }, [
      ...['--name', `m${at}`, '--data-dir', join(directory, `m${at}`)],
      ...['--initial-cluster', cluster, '--heartbeat-interval=20', '--election-timeout=200'],
    ])
  const [server, other] = await Promise.all([startMember(0), startMember(1)])
  const probe = async (path: string): Promise<string> => {
    const url = `http://${server.clientAddresses.at(-1)}/${path}`
    return (await fetch(url, { headers: { connection: 'close' } })).text()
  }
  await other.stop()
  writeFileSync(join(directory, 'm0', 'member', LIVE, 'CURRENT'), 'MANIFEST-999999\n')
  server.member.life.fail(
    'the backend is corrupt',
    new CorruptSegment('1.seg', 0, 'wrong checksum'),
  )
  // No probe fails, neither while the damaged member is closed nor while the next one starts.
  do expect(await probe('livez')).toBe('ok\n')
  while (!(await probe('metrics')).includes('etcd_server_repair_in_progress 1'))
  expect(await probe('readyz')).toContain('repairing: ')
  const onClientPort = await fetch(`http://${server.clientAddresses[0]}/readyz`)
  expect(await onClientPort.text()).toContain('repairing: ')
  await server.stop()
  await expectNothingOpen(before)
}, 60_000)
