// Goal: exactly the cipher suite names of etcd's flags are accepted. Method: Go and OpenSSL names.
import { expect, test } from 'vitest'
import { opensslCipherName } from '../../../src/base/net/cipher-suites.js'

test.each([
  ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
  ['TLS_AES_128_GCM_SHA256', 'TLS_AES_128_GCM_SHA256'],
  ['ECDHE-RSA-AES128-GCM-SHA256', undefined],
  ['toString', undefined],
])('%s is %s', (name, opensslName) => {
  expect(opensslCipherName(name)).toBe(opensslName)
})
