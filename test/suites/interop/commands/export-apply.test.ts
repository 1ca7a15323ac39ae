// Goal: the bundled `etcdctl export` and `apply` copy any bytes, with this server and with etcd.
// Method: each format goes through standard output and input to another prefix.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

/** Each byte value, in a key and in a value. It takes several transactions and pages. */
const KEYS = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte)).map((byte) => ({
  key: btoa(`/app/${byte}`),
  value: btoa(`${byte}\n${byte}`),
}))

for (const kind of sampled(['ours', 'etcd-3.7'] as const)) {
  describeWith(
    kind === 'ours' ? ['daemon'] : ['daemon', kind],
    `keys as files with ${kind}`,
    () => {
      test('every format copies a prefix byte for byte', async () => {
        const cluster = await Cluster.start({ name: 'export-apply', kinds: [kind] })
        onTestFinished(() => cluster.destroy())
        const etcdctl = (words: readonly string[], input: string | Buffer = ''): Buffer => {
          const line = ['--endpoints', cluster.endpoints.join(), ...TIMEOUT_FLAGS, ...words]
          const { status, stdout, stderr } = spawnSync(join(ROOT, 'bin/etcdctl'), line, { input })
          expect(status, String(stderr)).toBe(0)
          return stdout
        }
        etcdctl(['apply', '-'], JSON.stringify({ kvs: KEYS }))
        let prefix = '/app/'
        for (const format of ['yaml', 'csv', 'json']) {
          const file = etcdctl(['export', prefix, '--prefix', '--format', format])
          etcdctl(['apply', '-', '--prefix', prefix, '--dest-prefix', `/${format}/`], file)
          prefix = `/${format}/`
        }
        // The alignment needs the `yaml` package, which is not in the bundle.
        etcdctl(['apply', '-', '--prefix=/app/', '--prune'], '/app/old:   1')
        const json = etcdctl(['get', prefix, '--prefix', '-w', 'json'])
        etcdctl(['apply', '-', '--prefix', prefix, '--dest-prefix=/app/', '--prune'], json)
        const { kvs } = JSON.parse(String(etcdctl(['get', '/app/', '--prefix', '-w', 'json'])))
        expect(kvs).toMatchObject(KEYS)
      })
    },
  )
}
