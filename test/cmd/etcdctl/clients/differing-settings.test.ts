// Goal: `etcdctl doctor` names the members whose security or backup settings differ, and reveals no
// secret. Method: in-process members, of which the last lacks the settings of the others.
import 'reflect-metadata'
import { webcrypto } from 'node:crypto'
import { X509CrlGenerator } from '@peculiar/x509'
import { expect, test } from 'vitest'
import { startSecureCluster } from './secure-cluster.js'

async function revocationList(...serials: readonly string[]): Promise<Uint8Array> {
  const signingAlgorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
  const { privateKey } = await webcrypto.subtle.generateKey(signingAlgorithm, false, ['sign'])
  const entries = serials.map((serialNumber) => ({ serialNumber }))
  const options = { issuer: 'CN=etcd-ca', signingAlgorithm, signingKey: privateKey, entries }
  return new Uint8Array((await X509CrlGenerator.create(options)).rawData)
}

test('doctor reports a missing and an outdated revocation list, and other differences', async () => {
  const list = await revocationList('7f01')
  const guarded = (name: string) => (file: (name: string, content: Uint8Array) => string) => ({
    clientCrlFile: file(`${name}.crl`, list),
    auditLog: file(`${name}-secret-path`, new Uint8Array(0)),
  })
  const { root, app, file, etcdctl } = await startSecureCluster(
    guarded('a'),
    guarded('b'),
    (file) => ({
      backupDir: `${file('secret-path', '')}.backups`,
    }),
  )
  const differences = async (): Promise<readonly string[]> => {
    const { code, stdout } = await etcdctl(root, 'doctor')
    expect(code).toBe(6)
    return stdout.split('\n').filter((line) => line.includes(' differs: '))
  }
  const found = await differences()
  expect(found).toEqual([
    expect.stringMatching(
      /^DANGER {2}m3: --client-crl-file differs: 1 revoked certificate \(digest \w+\) on m1 and m2; not set on m3\./,
    ),
    expect.stringMatching(/^DANGER {2}m3: --audit-log differs: not set on m3; set on m1 and m2\./),
  ])
  file('b.crl', await revocationList('7f01', '7f02'))
  expect((await differences())[0]).toMatch(/on m1; 2 revoked certificates \(digest \w+\) on m2;/)
  expect((await etcdctl(app, 'doctor')).stdout).toContain(
    'Security and backup settings of m1, m2 and m3: they need the root role.',
  )
})
