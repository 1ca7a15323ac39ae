// Goal: a member in a small container loses nothing and always restarts, under any load. Method: in
// a small cgroup, interrupt a mixed load with SIGKILL or SIGTERM, restart on the same data, and
// check every key. `npm run release-check -- memory` runs more rounds and records them in .tmp/small-memory.txt.
import { appendFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { type MemberKind, type MemberOptions, ROOT } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'
import { MixedLoad } from './support/mixed-load.js'

const { env } = process
const ROUNDS = Number(env.SMALL_MEMORY_ROUNDS ?? 2)
const LOAD_MS = Number(env.SMALL_MEMORY_LOAD_MS ?? 5000)
const MEBIBYTES = (env.SMALL_MEMORY_MEBIBYTES ?? '512').split(',').map(Number)
const VALUE_BYTES = (env.SMALL_MEMORY_VALUE_BYTES ?? '200').split(',').map(Number)
/** SMALL_MEMORY_KIND=etcd shows how the installed etcd copes with the same memory. */
const KIND = (env.SMALL_MEMORY_KIND ?? 'ours') as MemberKind
const RESTART_MS_MAX = 60_000

/** As the command `etcd` sets the allocator. */
const ALLOCATOR = 'MALLOC_MMAP_THRESHOLD_=131072'

const why = whyNoMemoryGroup()
const cases = MEBIBYTES.flatMap((mebibytes) => VALUE_BYTES.map((bytes) => [mebibytes, bytes]))

describeWith(['daemon'], why === undefined ? 'little memory' : `little memory (${why})`, () => {
  let cluster: Cluster | undefined
  let group: MemoryGroup | undefined
  afterEach(async () => {
    await cluster?.destroy()
    group?.remove()
  })
  logsOnFailure(() => cluster)

  const timeoutMs = ROUNDS * (LOAD_MS + 2 * RESTART_MS_MAX)
  test.skipIf(why !== undefined).each(cases)(
    'a member with %d MiB survives load and restarts with values of %d bytes',
    { timeout: timeoutMs },
    async (mebibytes = 0, valueBytes = 0) => {
      const small = new MemoryGroup('small-memory', mebibytes * 1024 ** 2)
      group = small
      const within = [...small.within, 'env', ALLOCATOR]
      const adapt = async (plan: MemberOptions) => ({ ...plan, within })
      const flags = ['--enable-v2=true', `--quota-backend-bytes=${8 * 1024 ** 3}`]
      cluster = new Cluster({ name: 'small-memory', flags, adapt })
      await cluster.startAll([KIND])
      await cluster.healthy()
      const [member] = cluster.members
      if (member === undefined) throw new Error('no member')
      if (KIND === 'ours') {
        const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text()
        expect(metrics).toContain(
          `\netcd_server_client_threads ${env.INTEROP_CLIENT_THREADS ?? 0}\n`,
        )
      }
      const load = new MixedLoad(member.clientUrl, valueBytes)
      for (let round = 0; round < ROUNDS; round += 1) {
        load.start(round)
        await pause(LOAD_MS)
        expect([member.isRunning, small.killedCount], member.log(2000)).toEqual([true, 0])
        const status = readFileSync(`/proc/${member.pid}/status`, 'utf8')
        await (round % 2 === 0 ? member.kill() : member.stop())
        await load.stop()
        const downMs = Date.now()
        member.start()
        await cluster.healthy(RESTART_MS_MAX)
        const row = [
          `${KIND}: ${mebibytes} MiB, values of ${valueBytes} bytes, round ${round + 1}`,
          `${load.keyCount} keys, ${load.refusedCount} refusals`,
          `${/^RssAnon:\s+(.*)$/m.exec(status)?.[1]} used, back after ${Date.now() - downMs} ms`,
        ]
        appendFileSync(join(ROOT, '.tmp/small-memory.txt'), `${row.join('; ')}\n`)
        expect((await load.lost()).slice(0, 10)).toEqual([])
      }
      expect(small.killedCount).toBe(0)
    },
  )
})
