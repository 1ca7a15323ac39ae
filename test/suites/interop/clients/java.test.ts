// Goal: jetcd, the Java client, works with this server. Method: test/suites/external/jetcd uses read and
// write options, transactions, watches, leases, locks, elections, maintenance and users.
import { execFile } from 'node:child_process'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { describeWith } from '../support/requirements.js'

const PARTS = ['kv', 'txn', 'watch', 'lease', 'lock', 'election', 'maintenance', 'auth']
const TIMEOUT_MS = 150_000

describeWith(['daemon', 'etcdctl', 'jetcd-client'], 'jetcd', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'java', kinds: ['ours'] })
  })
  afterAll(async () => {
    await cluster?.destroy()
  })

  test('works with every part of the API', { timeout: TIMEOUT_MS }, async () => {
    const url = cluster.members[0]?.clientUrl ?? ''
    const printed = await new Promise<string>((resolve) => {
      execFile('jetcd-client', [url], { timeout: TIMEOUT_MS }, (_error, stdout, stderr) =>
        resolve(`${stdout}${/^Exception[\s\S]*/m.exec(stderr)?.[0] ?? ''}`),
      )
    })
    expect(printed).toBe(PARTS.map((part) => `ok ${part}\n`).join(''))
  })
})
