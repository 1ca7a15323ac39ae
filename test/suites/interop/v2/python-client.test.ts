// Goal: python3-etcd, the v2 client, works with this server. Method: support/v2_clients.py runs a
// session through a follower of three members, with keys, compare-and-swap, directories, refreshed
// keys, watches and locks; finally that follower is killed. INTEROP_OURS=/usr/bin/etcd verifies the
// session.
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { type MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const SESSION_MAX_MS = 120_000

/** Runs the session on `first`, kills that member on request, and returns its output. */
function session(first: MemberProcess, others: readonly MemberProcess[]): Promise<string> {
  const script = join(ROOT, 'test/suites/interop/support/clients/v2_clients.py')
  const hosts = [first, ...others].map(({ clientUrl }) => new URL(clientUrl).host)
  const child = spawn('/usr/bin/python3', [script, ...hosts], { timeout: SESSION_MAX_MS })
  let printed = ''
  let complaints = ''
  createInterface({ input: child.stdout }).on('line', (line) => {
    printed += `${line}\n`
    if (line === 'kill') void first.kill().finally(() => child.stdin.write('done\n'))
  })
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    complaints += text
  })
  child.stdin.on('error', () => undefined)
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', () => resolve(`${printed}${complaints}`))
  })
}

describeWith(['daemon', 'etcdctl', 'python3-etcd'], 'python3-etcd', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  beforeAll(async () => {
    const kinds = ['ours', 'ours', 'ours'] as const
    cluster = await Cluster.start({ name: 'python-v2', kinds, flags: ['--enable-v2'] })
  })
  afterAll(() => cluster?.destroy())

  test('completes a realistic session through a follower, and fails over when it is killed', async () => {
    const leader = await cluster.leader()
    const [first = leader, ...others] = cluster.members.filter((member) => member !== leader)
    const printed = await session(first, [...others, leader])
    expect(printed).not.toContain('FAILED')
    expect(printed).toMatch(/^(?:(?:ok .*|kill)\n)+done\n/)
  })
})
