/**
 * Goal: ordinary clients under load keep their connection and all watches on it. Method: Go's
 * clientv3 with default options (test/suites/external/go-client) and Python's grpcio, directly and through
 * proxies, each with a watch that must see every revision. INTEROP_LONG=true runs the long variants
 * (`npm run release-check -- interop`).
 */

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { LoadProxy, type LoadProxyKind } from '../support/load-proxy.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'

const isLong = process.env.INTEROP_LONG === 'true'
/**
 * With three other proxies and a member on a small machine, the slowest run needs most of this
 * time.
 */
const TIMEOUT_MS = isLong ? 600_000 : 150_000

/** Returns a program's standard output and standard error. */
function run(program: string, ...args: readonly string[]): Promise<string> {
  const options = { encoding: 'utf8', timeout: TIMEOUT_MS } as const
  return new Promise((resolve) => {
    execFile(program, args, options, (_error, stdout, stderr) => resolve(`${stdout}${stderr}`))
  })
}
const load = (address: string, scenario: string, ...flags: readonly string[]): Promise<string> =>
  run('go-client', `-patience=${TIMEOUT_MS}ms`, ...flags, address, scenario)

type Scenario = readonly [title: string, name: string, ...flags: string[]]

const scenarios: readonly Scenario[] = [
  ['32 workers put', 'puts', isLong ? '-for=30s' : '-for=3s'],
  ['2,000 watches at once', 'watches', '-count=2000'],
  ...onlyLong(['20,000 watches at once', 'watches', '-count=20000'] as const),
  ['12,000 keep-alives of one call each', 'keepalives', '-count=12000'],
  ['8 workers as kube-apiserver', 'kubernetes', '-workers=8', '-count=2000'],
  ['32 workers as kube-apiserver', 'kubernetes', '-workers=32', '-count=2000'],
  ['1 MB of metadata', 'metadata'],
]
const size = isLong ? '-count=2000' : '-count=300'
const throughProxy: readonly Scenario[] = [
  ['puts', 'puts', isLong ? '-for=30s' : '-for=1s'],
  ['watches', 'watches', size],
  ['keep-alives', 'keepalives', isLong ? '-count=12000' : '-count=1500'],
  ['a session as of kube-apiserver', 'kubernetes', '-workers=8', size],
]

describeWith(['daemon', 'go-client'], 'clients under load', () => {
  let cluster: Cluster
  let upstream = ''
  logsOnFailure(() => cluster)
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'go-clients', kinds: ['ours'] })
    upstream = new URL(cluster.members[0]?.clientUrl ?? '').host
  })
  afterAll(async () => {
    await cluster?.destroy()
  })

  test.each(scenarios)('%s', { timeout: TIMEOUT_MS }, async (_title, name, ...flags) => {
    expect(await load(upstream, name, ...flags)).toMatch(new RegExp(`^ok ${name}: `))
  })

  describeWith(['python3-grpcio', 'python3-etcd3'], 'grpcio', () => {
    test('calls and streams on one channel survive the load', {
      timeout: TIMEOUT_MS,
    }, async () => {
      const script = join(ROOT, 'test/suites/interop/support/clients/grpcio_load.py')
      const printed = await run('/usr/bin/python3', script, upstream, isLong ? '20000' : '3000')
      expect(printed).toMatch(/^ok \d+ events/)
    })
  })

  describeWith(['nginx', 'haproxy'], 'through a proxy', () => {
    describe.each<LoadProxyKind>(['nginx', 'haproxy', 'grpc-proxy'])('%s', (kind) => {
      let proxy: LoadProxy
      beforeAll(async () => {
        const directory = join(cluster.directory, kind)
        proxy = await LoadProxy.start(kind, { directory, listenPort: await freePort(), upstream })
      })
      afterAll(() => proxy?.stop())

      test.each(throughProxy)('%s', { timeout: TIMEOUT_MS }, async (_title, name, ...flags) => {
        expect(await load(proxy.address, name, ...flags)).toMatch(new RegExp(`^ok ${name}: `))
      })
    })
  })

  test('no connection was closed for exceeding a limit', () => {
    expect(cluster.members[0]?.log()).not.toContain('exceeded a limit')
  })
})
