// Goal: `etcdctl history` and `etcdctl restore` work with this server and with etcd, and a restore
// that is killed at random points, alongside concurrent writers, ends with the right keys. Method:
// kill each run once a random number of keys has returned, and compare all keys with a model.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { connect, type SimpleClient } from '../../../../src/client/index.js'
import fc from '../../../support/fast-check.js'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { type MemberKind, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const program = join(ROOT, 'bin/etcdctl')
const KEYS = 12_000
const KILLS = 5
const APP = { prefix: '/app/' }
const keyOf = (index: number): string => `/app/${String(index).padStart(5, '0')}`
const OLD = new Map(Array.from({ length: KEYS }, (_, at) => [keyOf(at), `old ${at}`.padEnd(300)]))

async function afterDeletion(kind: MemberKind) {
  const cluster = await Cluster.start({ name: 'restore', kinds: [kind] })
  const client = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 })
  onTestFinished(() => client.close().then(() => cluster.destroy()))
  const puts = [...OLD].map(([key, value]) => ({ put: key, value }))
  while (puts.length > 0) await client.txn({ do: puts.splice(0, 100) })
  await client.delete(APP)
  // The history of the range must end although the newest revision is not in it.
  await client.put('/other', 'x')
  const history = await cluster.ctl(['history', '/app/', '--prefix'], { program })
  const [, revision = ''] = new RegExp(`${KEYS} keys at .* --undo (\\d+)`).exec(history) ?? []
  const args = ['restore', '/app/', '--prefix', ...TIMEOUT_FLAGS]
  const [undo, exact] = [
    ['--undo', revision],
    ['--rev', `${Number(revision) - 1}`, '--exact', '--yes'],
  ]
  /** Runs a restore, and signals it after this many changes. Resolves to its exit code. */
  const restore = async (flags: readonly string[], changes = Infinity, signal = 'SIGKILL') => {
    const { revision: start } = await client.listWithRevision('/other')
    const line = ['--endpoints', cluster.endpoints.join(), ...args, ...flags]
    const child = spawn(program, line, { stdio: 'ignore' })
    const exit = once(child, 'exit')
    const watch = client.watch(APP, { fromRevision: start + 1 })
    void exit.then(() => watch.cancel())
    let seen = 0
    for await (const change of watch) {
      const isRestored = change.type !== 'put' || change.entry.value.startsWith('old')
      if (isRestored && ++seen === changes) child.kill(signal as NodeJS.Signals)
    }
    return (await exit)[0] as number | null
  }
  const keys = async () => new Map((await client.list(APP)).map(({ key, value }) => [key, value]))
  return { client, restore, keys, undo, exact }
}

/** Overwrites old keys and creates new ones. `stop` resolves to the last value of each. */
function startWriters(client: SimpleClient): { stop(): Promise<Map<string, string>> } {
  const written = new Map<string, string>()
  let isStopped = false
  const writers = [0, 1, 2].map(async (writer) => {
    for (let count = 0; !isStopped; count++) {
      // Each writer has its own keys, so the order of its responses is that of its writes.
      const key = keyOf(((count * 7919) % 500) * 27 + writer)
      await client.put(key, `later ${count}`)
      written.set(key, `later ${count}`)
    }
  })
  return {
    async stop() {
      isStopped = true
      await Promise.all(writers)
      return written
    },
  }
}

for (const kind of sampled(['ours', 'etcd-3.7'])) {
  describeWith(['daemon', kind === 'ours' ? 'daemon' : kind], `a restore on ${kind}`, () => {
    test('ends with the right keys after it was killed', async () => {
      const { client, restore, keys, undo, exact } = await afterDeletion(kind)
      const points = fc.sample(fc.integer({ min: 1, max: 1000 }), KILLS)
      const writers = startWriters(client)
      const codes: (number | null)[] = []
      for (const point of points) codes.push(await restore(undo, point))
      expect(codes).toContain(null)
      expect(await restore(undo)).toBe(0)
      const later = await writers.stop()
      expect(later.size).toBeGreaterThan(0)
      expect(await keys()).toEqual(new Map([...OLD, ...later]))

      await client.delete({ prefix: '/app/0' })
      const more = startWriters(client)
      await restore(exact, 1, 'SIGTERM')
      for (const point of points) await restore(exact, point)
      await more.stop()
      expect(await restore(exact)).toBe(0)
      expect(await keys()).toEqual(OLD)
    })
  })
}

describeWith(['daemon', 'etcd'], 'a restore on etcd 3.4', () => {
  test('finds the end of the history without progress notifications', async () => {
    const { restore, keys, undo } = await afterDeletion('etcd')
    expect(await restore(undo)).toBe(0)
    expect(await keys()).toEqual(OLD)
  })
})
