// Goal: --runtime-tuning=false reaches the launcher and the member, which still serves clients.
// Method: bin/etcd with a preloaded script that reports each use of a tuning API.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { V3Client } from '../support/clients/v3-client.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import type { MemberOptions } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const REPORTER = `const used = (name) => require('node:fs').writeSync(2, 'used ' + name + '\\n')
  const spy = (owner, name) => {
    const original = owner[name]
    owner[name] = function (...args) { used(name); return original.apply(this, args) }
  }
  spy(require('node:v8'), 'setFlagsFromString')
  spy(require('node:vm').Script.prototype, 'runInThisContext')
  spy(process, 'binding')
  if (process.env.MALLOC_MMAP_THRESHOLD_) used('allocator')`
/** Runs the program through its shell header; the first argument is Node.js. */
const THROUGH_SHELL = ['sh', '-c', 'PATH=$(dirname "$0"):$PATH; exec "$@"']
/** Small enough for the member to force collections at once. */
const FLAGS = ['--client-threads=1', `--memory-limit=${48 * 1024 ** 2}`]

const configFile = ({ clientUrl, peerUrl }: MemberOptions): string =>
  [
    'runtime-tuning: false',
    'client-threads: 1',
    `listen-client-urls: ${clientUrl}`,
    `advertise-client-urls: ${clientUrl}`,
    `listen-peer-urls: ${peerUrl}`,
  ].join('\n')

describeWith(['daemon'], 'runtime tuning', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  /** Starts a member, reads from it, and returns the tuning APIs that it used. */
  async function apisUsed(flags: readonly string[], environment: Record<string, string> = {}) {
    const adapt = async (plan: MemberOptions): Promise<MemberOptions> => {
      const reporter = join(plan.directory, 'reporter.cjs')
      writeFileSync(reporter, REPORTER)
      writeFileSync(join(plan.directory, 'etcd.yaml'), configFile(plan))
      const preload = { NODE_OPTIONS: `--require ${reporter}`, ...environment }
      return { ...plan, within: THROUGH_SHELL, environment: preload }
    }
    cluster = new Cluster({ name: 'runtime-tuning', flags: [...FLAGS, ...flags], adapt })
    await cluster.startAll(['ours'])
    await cluster.healthy()
    const [member] = cluster.members
    if (member === undefined) throw new Error('no member')
    const client = new V3Client(member.clientUrl)
    expect((await client.range({ key: 'a' })).count).toBe('0')
    // The member samples its memory for a large write, whether or not it accepts the write.
    await client.put('a', 'v'.repeat(500_000)).catch(() => undefined)
    client.close()
    const uses = readFileSync(member.logFile, 'utf8').matchAll(/^used (\w+)$/gm)
    return [...new Set(Array.from(uses, ([, name]) => name))].sort()
  }

  test('is on by default', async () => {
    const all = ['allocator', 'binding', 'runInThisContext', 'setFlagsFromString']
    expect(await apisUsed([])).toEqual(all)
  })

  test('is turned off by the flag', async () => {
    expect(await apisUsed(['--runtime-tuning=false'])).toEqual([])
    expect(cluster?.logs(100_000)).toContain('--client-threads is ignored')
  })

  test('is turned off by the variable', async () => {
    expect(await apisUsed([], { ETCD_RUNTIME_TUNING: '0' })).toEqual([])
  })

  test('is turned off by the configuration file, except in the launcher', async () => {
    const used = await apisUsed(['--config-file', 'etcd.yaml'])
    expect(used).toEqual(['allocator', 'runInThisContext'])
  })
})
