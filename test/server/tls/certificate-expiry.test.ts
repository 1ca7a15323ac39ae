// Goal: an operator is warned before a certificate expires. Method: check one certificate at
// several points in time.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { Metrics } from '../../../src/api/ops/metrics.js'
import { TlsIdentity } from '../../../src/platform/tls/tls.js'
import { watchCertificateExpiry } from '../../../src/server/tls/certificate-expiry.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { issue } from '../../platform/tls/issuer.js'

const HOUR_MS = 3_600_000
const base = fileURLToPath(new URL('../../../.tmp/', import.meta.url))
mkdirSync(base, { recursive: true })
const directory = mkdtempSync(join(base, 'certificate-ends-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))

test('certificate expiry is always reported, with one warning on the last day and one after expiry', async () => {
  const [certFile, keyFile] = [join(directory, 'cert.pem'), join(directory, 'key.pem')]
  const renew = async (days: number): Promise<void> => {
    // The bundled CA certificate expires first.
    const authority = await issue('authority', { authority: true, days: [-1, days] })
    const own = await issue('own', { days: [-1, days + 5] }, authority)
    writeFileSync(certFile, own.cert + authority.cert)
    writeFileSync(keyFile, own.key)
  }
  await renew(2)
  const peer = new TlsIdentity({
    certFile,
    keyFile,
    clientCertFile: '',
    clientKeyFile: '',
    trustedCaFile: '',
    clientCertAuth: false,
    minVersion: 'TLS1.2',
    maxVersion: undefined,
    cipherSuites: [],
    skipServerVerification: true,
  })
  const startMs = Date.now()
  let nowMs = startMs
  const log = new MemoryLog()
  const metrics = new Metrics()
  const hourly: (() => void)[] = []
  watchCertificateExpiry(
    { client: undefined, peer },
    { metrics, log, every: (_ms, work) => hourly.push(work), wallMs: () => nowMs },
  )
  const textsAfter = (hours: number): string[] => {
    nowMs = startMs + hours * HOUR_MS
    for (const work of hourly) work()
    return log.lines.map(({ message }) => message)
  }
  expect(textsAfter(23)).toEqual([])
  expect(textsAfter(25)).toEqual(['certificate expires soon'])
  expect(textsAfter(26)).toHaveLength(1)
  await renew(9)
  expect(textsAfter(49)).toHaveLength(1)
  expect(textsAfter(24 * 9 + 1)).toEqual(['certificate expires soon', 'certificate has expired'])
  const shown = /^etcd_server_certificate_end_timestamp_seconds\{side="peer"\} (\S+)$/m
  const seconds = Number(shown.exec(await metrics.text())?.[1])
  expect(Math.abs(seconds - startMs / 1000 - 9 * 24 * 3600)).toBeLessThan(60)
})
