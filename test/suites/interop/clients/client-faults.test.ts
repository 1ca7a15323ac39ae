// Goal: through faults, our client loses and repeats no event, its locks exclude, its map converges,
// and its process exits after close(). Method: a program checks this (fault-workload.mjs) while three
// members suffer faults whose order, victims and timing come from the test seed, and then a restore.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { startTcpRelay } from '../../../client/tcp-relay.js'
import { sampled } from '../../../support/sampled.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { createRandom, pick, shuffled } from '../../crash/random.js'
import { type Adapt, Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { IS_LONG, onlyLong } from '../support/long-run.js'
import { endingOf, type MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith, placeOf } from '../support/requirements.js'
import { pause } from '../support/until.js'

const NAME = 'client-faults'
/** The kind of the members, and the round trip between them and the client in ms. */
const CASES = [
  ['ours', 0] as const,
  ...sampled([
    ['etcd-3.7', 0],
    ['etcd', 0],
  ]),
  ...onlyLong(['ours', 1600] as const),
]

let cluster: Cluster
/** Peer connections, with the name of the receiver and the first request, which has the dialer's id. */
const links = new Map<Socket, string>()
let isolated: RegExp | undefined

const withRelay: Adapt = async (options) => {
  const port = await freePort()
  const relay = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined)
    socket.once('data', (first) => {
      const link = `${options.name} ${first}`
      if (isolated?.test(link)) return void socket.destroy()
      links.set(socket, link)
      const target = connect(port, '127.0.0.1').on('error', () => socket.destroy())
      target.setNoDelay().write(first)
      socket.on('close', () => target.destroy())
      socket.pipe(target).pipe(socket)
    })
  })
  await once(relay.listen(Number(new URL(options.peerUrl).port), '127.0.0.1'), 'listening')
  onTestFinished(() => void relay.close())
  return { ...options, listenPeerUrl: `http://127.0.0.1:${port}` }
}

async function startWorkload(roundTripMs: number) {
  const slowed = async (url: string): Promise<string> => {
    const relay = await startTcpRelay(url, roundTripMs)
    onTestFinished(relay.stop)
    return relay.url
  }
  const endpoints =
    roundTripMs === 0 ? cluster.endpoints : await Promise.all(cluster.endpoints.map(slowed))
  const program = join(ROOT, 'test/suites/interop/support/clients/fault-workload.mjs')
  const child = spawn(process.execPath, [program, `${roundTripMs}`, ...endpoints])
  onTestFinished(() => void child.kill('SIGKILL'))
  const errors = text(child.stderr)
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  child.stdin.on('error', () => undefined)
  return {
    step: async (name: string): Promise<void> => {
      child.stdin.write(`${name}\n`)
      if ((await lines.next()).done) throw new Error(`step ${name} failed: ${await errors}`)
    },
    finish: async () => {
      child.stdin.end()
      return { code: (await endingOf(child)).code, errors: await errors }
    },
  }
}

/** Another token gives the restored cluster another id. */
async function restore(snapshot: string, token: string): Promise<void> {
  await Promise.all(cluster.members.map((member) => member.kill()))
  for (const member of cluster.members) {
    const { kind, name, peerUrl } = member.options
    const etcdutl = placeOf(kind === 'etcd' ? 'etcdctl' : 'etcdutl-3.7')
    member.wipe()
    await promisify(execFile)(kind === 'ours' ? join(ROOT, 'bin/etcdutl') : etcdutl, [
      ...['snapshot', 'restore', snapshot, '--name', name, '--data-dir', member.dataDir],
      ...['--initial-cluster', cluster.initialCluster(), '--initial-cluster-token', token],
      ...['--initial-advertise-peer-urls', peerUrl],
      ...(kind === 'ours' ? ['--bump-revision=0'] : []),
    ])
  }
  for (const member of cluster.members) member.start()
  await cluster.healthy()
}

const NEEDS = ['daemon', 'etcd', 'etcdctl', 'etcd-3.7', 'etcdutl-3.7'] as const

describeWith(NEEDS, 'our client under faults', () => {
  afterEach(() => {
    isolated = undefined
    return cluster.destroy()
  })
  logsOnFailure(() => cluster)

  test.each(CASES)(
    'with members of %s, %i ms away',
    {
      timeout: 900_000,
    },
    async (kind, roundTripMs) => {
      const roundCount = IS_LONG && roundTripMs === 0 ? 3 : 1
      const tokenTtlSeconds = 2 + Math.ceil((4 * roundTripMs) / 1000)
      const random = createRandom(testSeed())
      const flags = [`--auth-token-ttl=${tokenTtlSeconds}`, '--bcrypt-cost=4']
      cluster = await Cluster.start({
        name: NAME,
        kinds: [kind, kind, kind],
        flags,
        adapt: withRelay,
      })
      const listed = await cluster.memberList()
      const snapshot = join(cluster.directory, 'snapshot.db')
      const at = pick(random, cluster.members)
      for (const line of [
        'put data/saved 0',
        'user add root:secret',
        'user grant-role root root',
        'auth enable',
      ])
        await cluster.ctl(line.split(' '), { at })
      await cluster.ctl(['--user=root:secret', 'snapshot', 'save', snapshot], { at })

      const { step, finish } = await startWorkload(roundTripMs)
      const faults: Record<string, (victim: MemberProcess) => Promise<void>> = {
        kill: async (victim) => {
          await victim.kill()
          await step('progress')
          victim.start()
        },
        freeze: async (victim) => {
          victim.signal('SIGSTOP')
          await step('progress')
          victim.signal('SIGCONT')
        },
        partition: async ({ name }) => {
          const id = listed.find((member) => member.name === name)?.id
          isolated = new RegExp(`^${name} |x-server-from: ${id}`, 'i')
          for (const [socket, link] of links) if (isolated.test(link)) socket.destroy()
          await pause(3000 + random(2000))
          isolated = undefined
        },
        expireTokens: async () => {
          await step('stop')
          await pause((tokenTtlSeconds + 1) * 1000)
          await step('start')
        },
      }
      await step('start')
      await step('progress')
      for (let round = 0; round < roundCount; round++) {
        for (const fault of shuffled(random, Object.values(faults))) {
          await step('compact')
          await pause(random(200))
          await fault(pick(random, cluster.members))
          await cluster.healthy()
          await step('progress')
        }
      }
      await step('stop')
      await restore(snapshot, pick(random, [NAME, 'another']))
      await step('restored')
      pick(random, cluster.members).signal('SIGSTOP')
      expect(await finish()).toEqual({ code: 0, errors: '' })
    },
  )
})
