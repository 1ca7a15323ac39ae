/** The memory that a member holds for a client that requests large lists and does not read them. */
import { once } from 'node:events'
import { connect } from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'

export const STALLED_LISTS = 100
/** Time for the member to read ahead as far as it will, after all responses have begun. */
const SETTLE_MS = 2000

/** A gRPC message with a RangeRequest for the prefix /list/ (load/list-large.go). */
const REQUEST = Buffer.from('\0\0\0\0\x10\x0a\x06/list/\x12\x06/list0', 'latin1')
const HEADERS = {
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Range',
  'content-type': 'application/grpc',
}

/** The growth of the member's anonymous memory, bytes. */
export async function stalledListBytes(member) {
  const before = member.anonymousBytes
  // The benchmark's own members use self-signed certificates (--auto-tls).
  const session = connect(member.loadUrl, { rejectUnauthorized: false })
  try {
    await once(session, 'connect')
    const stall = async () => {
      const [headers] = await once(session.request(HEADERS).end(REQUEST), 'response')
      if ('grpc-status' in headers) throw new Error(`a list failed: ${headers['grpc-message']}`)
    }
    await Promise.all(Array.from({ length: STALLED_LISTS }, stall))
    await sleep(SETTLE_MS)
    return member.anonymousBytes - before
  } finally {
    session.destroy()
  }
}
