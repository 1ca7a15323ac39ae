import { STATUS_CODES } from 'node:http'
import { idToHex, type MemberId } from '../../../base/ids.js'
import type { PeerContext } from '../context/peer-context.js'
import { CLUSTER_ID_MISMATCH, INCOMPATIBLE_VERSION } from './compatibility.js'

/** Only a proxy responds with status 413. */
const BODY_LIMIT_HINT =
  '; remove the body size limit of the proxy for this peer URL (nginx: client_max_body_size 0)'

interface PostResponse {
  /** The original sender of the posted message: Raft also forwards messages of other members. */
  readonly sender: MemberId
  readonly status: number
  readonly body: string
  readonly clusterIdText: string
  /** The URL of the POST, for the error message. */
  readonly address: string
}

/** Interprets the response to a POST: undefined = accepted, otherwise the error message. */
export function postFailure(
  context: PeerContext,
  to: MemberId,
  response: PostResponse,
): string | undefined {
  const peer = idToHex(to)
  switch (response.status) {
    case 204:
      return undefined
    case 403:
      if (!isAboutUs(context, response)) return `peer ${peer} rejected a message: ${response.body}`
      context.reportRemoved()
      return 'the member has been permanently removed from the cluster'
    case 412:
      break
    default: {
      const text = STATUS_CODES[response.status] ?? ''
      const hint = response.status === 413 ? BODY_LIMIT_HINT : ''
      return `unexpected http status ${text} while posting to "${response.address}"${hint}`
    }
  }
  const body = response.body.replace(/\n$/, '')
  if (body === INCOMPATIBLE_VERSION) {
    context.log.error('request sent was ignored by peer', { 'remote-peer-id': peer })
    return body
  }
  if (body === CLUSTER_ID_MISMATCH) {
    context.log.error('request sent was ignored due to cluster ID mismatch', {
      'remote-peer-id': peer,
      'remote-peer-cluster-id': response.clusterIdText,
      'local-member-cluster-id': context.clusterIdText,
    })
    return body
  }
  return `unhandled error ${JSON.stringify(response.body)} when precondition failed`
}

/**
 * A 403 does not mean that this member was removed if it rejects a message forwarded for a removed
 * member, or one meant for the previous member at that address. (etcd's senders assume that it
 * does, and exit.)
 */
function isAboutUs({ id }: PeerContext, { sender, body }: PostResponse): boolean {
  return sender === id && !body.includes('mismatch member')
}
