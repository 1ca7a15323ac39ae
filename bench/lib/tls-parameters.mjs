/**
 * Checks that all servers of a comparison negotiate the same TLS parameters. Another key-exchange
 * group can triple the cost of a handshake, and the system's OpenSSL configuration can choose one.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { buildGoProgram, goFlags } from './go-program.mjs'

/** The parameters that the first server negotiated, by client. */
const expected = new Map()
let probe

/** Prints the first `parameters` of each client, and throws if later ones differ. */
export function checkTlsParameters(client, parameters) {
  if (!expected.has(client)) {
    expected.set(client, parameters)
    process.stderr.write(`  ${client} negotiates ${parameters}\n`)
  }
  if (parameters === expected.get(client)) return
  throw new Error(
    `${client} negotiated ${parameters} with this server, but ${expected.get(client)} with ` +
      'another. If this Node.js lacks ML-KEM, set GODEBUG=tlsmlkem=0. If the system prefers ' +
      'another group, set OPENSSL_CONF=/dev/null.',
  )
}

/** Checks what Go clients negotiate at `port`. `credentials` has the paths `ca`, `cert` and `key`. */
export async function checkGoTlsParameters(port, credentials = {}) {
  probe ??= buildGoProgram('lib/tls-probe')
  const words = [...goFlags(credentials), `127.0.0.1:${port}`]
  const { stdout } = await promisify(execFile)(probe, words)
  checkTlsParameters('Go', stdout.trim())
}
