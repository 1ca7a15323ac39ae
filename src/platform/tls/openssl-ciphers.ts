import { opensslCipherName } from '../../base/net/cipher-suites.js'

/** TLS 1.3 chooses among its own suites; etcd's flag is about the older ones. */
const isBefore13 = (name: string): boolean => !name.startsWith('TLS_')
const TLS13_SUITES = 'TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256'

/** Go's default suites, without the CBC ones. */
const DEFAULT_SUITES = [
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
]

/** Allows RSA keys from 1,024 bits, as Go does. Since Node.js 24 the default requires 2,048. */
const SECURITY_LEVEL = '@SECLEVEL=1'
/**
 * OpenSSL sets the security level only together with a cipher suite. This suite is never
 * negotiated, because it needs a pre-shared key that is never set.
 */
const UNUSABLE_SUITE = 'PSK-AES128-GCM-SHA256'

/** OpenSSL's cipher list for Go's suite names; none = the default list. */
export function opensslCiphers(goNames: readonly string[]): string {
  const known = goNames.flatMap((name) => opensslCipherName(name) ?? []).filter(isBefore13)
  const suites = goNames.length === 0 ? DEFAULT_SUITES : known
  return [TLS13_SUITES, suites.join(':') || UNUSABLE_SUITE, SECURITY_LEVEL].join(':')
}
