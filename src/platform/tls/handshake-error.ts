/** Go's description of each alert number (RFC 8446 6). */
const ALERT_TEXTS: Readonly<Record<number, string>> = {
  0: 'close notify',
  10: 'unexpected message',
  20: 'bad record MAC',
  22: 'record overflow',
  40: 'handshake failure',
  42: 'bad certificate',
  43: 'unsupported certificate',
  44: 'revoked certificate',
  45: 'expired certificate',
  46: 'unknown certificate',
  47: 'illegal parameter',
  48: 'unknown certificate authority',
  49: 'access denied',
  50: 'error decoding message',
  51: 'error decrypting message',
  70: 'protocol version not supported',
  71: 'insufficient security level',
  80: 'internal error',
  86: 'inappropriate fallback',
  90: 'user canceled',
  109: 'missing extension',
  110: 'unsupported extension',
  112: 'unrecognized name',
  115: 'unknown PSK identity',
  116: 'certificate required',
  120: 'no application protocol',
}

export const NO_TLS = 'tls: first record does not look like a TLS handshake'
export const TIMED_OUT = 'i/o timeout'
/** Go's message for each handshake error code of Node.js. */
const TEXTS: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: NO_TLS,
  ERR_SSL_HTTPS_PROXY_REQUEST: NO_TLS,
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ERR_SSL_VERSION_TOO_LOW: 'tls: client offered only unsupported versions',
  ERR_SSL_NO_APPLICATION_PROTOCOL: 'tls: client requested unsupported application protocols',
  ERR_SSL_NO_SHARED_CIPHER: 'tls: no cipher suite supported by both client and server',
  ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC: 'local error: tls: bad record MAC',
  ERR_TLS_HANDSHAKE_TIMEOUT: TIMED_OUT,
}

/** The code of the error for a server whose certificate is rejected. */
export const UNVERIFIED_CODE = 'ERR_TLS_UNVERIFIED_CERTIFICATE'

/** The client closed the connection during the handshake, which is normal for a port probe. */
export const HUNG_UP = 'EOF'

/** Why a handshake failed, as etcd logs it. */
export function handshakeErrorText(error: Error): string {
  const { code = '', message, syscall } = error as NodeJS.ErrnoException
  if (code === UNVERIFIED_CODE) return message
  const alert = /SSL alert number (\d+)/.exec(message)?.[1]
  if (alert !== undefined)
    return `remote error: tls: ${ALERT_TEXTS[Number(alert)] ?? `alert(${alert})`}`
  // Node.js uses one code for a connection that was reset and one that was closed.
  if (code === 'ECONNRESET')
    return syscall === undefined ? HUNG_UP : 'read: connection reset by peer'
  // A client that writes before the handshake gets EPROTO for every OpenSSL error.
  const known = message.includes(':wrong version number:') ? NO_TLS : TEXTS[code]
  if (known !== undefined) return known
  // The reason is the sixth field of OpenSSL's `id:error:code:library:function:reason:file`.
  return message.split(':')[5]?.trim() || message.trim()
}
