// Goal: a client without a configured CA trusts the system CAs. Method: SSL_CERT_FILE with an
// existing and a missing file.
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { systemCas } from '../../../src/platform/tls/system-cas.js'

test("SSL_CERT_FILE names the CA file, and Node's CAs apply if it is missing", () => {
  mkdirSync('.tmp', { recursive: true })
  const file = join(mkdtempSync(join('.tmp', 'authorities-')), 'ca.pem')
  writeFileSync(file, 'PEM')
  expect(systemCas({ SSL_CERT_FILE: file })).toBe('PEM')
  expect(systemCas({ SSL_CERT_FILE: `${file}.none` })).toBeUndefined()
})
