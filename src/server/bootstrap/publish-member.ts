import { type ErrorCode, errors } from '../../base/errors.js'
import { idToHex } from '../../base/ids.js'
import { memberAttributesPath } from '../../base/v2/paths.js'
import { encodeAttributes } from '../../core/membership/cluster-member.js'
import { ignoresV2Entries, takesV3Entries } from '../../core/membership/cluster-version.js'
import type { OtherServer } from '../../core/membership/downgrade.js'
import type { Member } from '../../member/member.js'
import type { ProposalOutcome } from '../../member/raft/pending-proposals.js'
import { sleep } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import { ClusterMemberAttrSetRequest } from '../../wire/raft-request.js'

/** Delay between attempts, ms. */
const RETRY_MS = 100
/** How long a member of a new cluster waits for the first leader to decide on a version, ms. */
const VERSION_WAIT_MS = 1000
/** Poll intervals for the cluster version, ms. */
const VERSION_CHECK_MS = 20
const LATER_VERSION_CHECK_MS = 1000

export interface Publication {
  readonly member: Pick<
    Member,
    'id' | 'clusterId' | 'membership' | 'askOthers' | 'linearize' | 'publish' | 'propose'
  >
  readonly name: string
  readonly clientUrls: readonly string[]
  /** The fingerprint of the key to publish, if any. Called once the member has caught up. */
  readonly key?: () => string | undefined
  readonly log: Log
  /** Whether the server is shutting down. */
  readonly isEnding: () => boolean
}

/**
 * Publishes this member's name and client URLs through Raft, retrying until it succeeds. It uses a
 * v3 request, which etcd understands since 3.5. While the cluster may have an etcd 3.4 member, it
 * uses a v2 request. etcd 3.7 ignores that, so if such a member exists, a v3 request follows when
 * possible.
 */
export async function publishMember(publication: Publication): Promise<void> {
  const { member, name, clientUrls, log, isEnding } = publication
  const fields = {
    'local-member-id': idToHex(member.id),
    'local-member-attributes': `{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}`,
    'request-path': memberAttributesPath(member.id),
  }
  let form: Form
  for (;;) {
    const result = await propose(publication)
    form = result.form
    const { failure } = result
    if (failure === undefined) break
    if (isEnding()) throw new Error('the server stopped before it was published')
    if (failure === 'REQUEST_TOO_LARGE') {
      throw new Error(
        'cannot publish the name and client URLs of this member: the request is larger than ' +
          '--max-request-bytes; raise that limit (0 does not mean unlimited)',
      )
    }
    // A member that is replaying a long log rejects new proposals for now, which is expected.
    if (failure !== 'TOO_MANY_REQUESTS') {
      const line = 'failed to publish local member to cluster through raft'
      log.warn(line, { ...fields, error: errors[failure].message })
    }
    await sleep(RETRY_MS)
  }
  const cluster = { 'cluster-id': idToHex(member.clusterId) }
  log.info('published local member to cluster through raft', { ...fields, ...cluster })
  if (form === 'v2') void publishAgain(publication)
}

/** Publishes the attributes once more, with this key. Resolves to whether that succeeded. */
export async function publishKey(publication: Publication, key: string): Promise<boolean> {
  const { failure } = await propose({ ...publication, key: () => key })
  return failure === undefined
}

type Form = 'v2' | 'v3'

/** In a new single-member cluster, no other version has to read the entry. */
function formFor({ membership }: Publication['member']): Form {
  const isNewAndAlone = membership.version === undefined && membership.members().length === 1
  return isNewAndAlone || takesV3Entries(membership.version) ? 'v3' : 'v2'
}

/** Whether a leader is about to set the cluster version, as in a new or single-member cluster. */
const isVersionPending = ({ membership }: Publication['member']): boolean =>
  membership.version === undefined ||
  (membership.members().length === 1 && !membership.downgrade.isEnabled)

async function propose(
  publication: Publication,
): Promise<{ readonly form: Form; readonly failure: ErrorCode | undefined }> {
  const { member, name, clientUrls } = publication
  // A member that has just started has not yet applied the cluster's version and members.
  const readFailure = await new Promise<ErrorCode | undefined>((done) => member.linearize(done))
  if (readFailure !== undefined) return { form: 'v2', failure: readFailure }
  for (let waitedMs = 0; waitedMs < VERSION_WAIT_MS; waitedMs += VERSION_CHECK_MS) {
    if (formFor(member) === 'v3' || !isVersionPending(member)) break
    await sleep(VERSION_CHECK_MS)
  }
  const form = formFor(member)
  const key = publication.key?.() ?? ''
  const memberAttributes = { name, clientUrls, key }
  const outcome = await new Promise<ProposalOutcome>((done) => {
    if (form === 'v3') {
      const request = { memberID: member.id, memberAttributes }
      member.propose('clusterMemberAttrSet', ClusterMemberAttrSetRequest.encode(request), done)
      return
    }
    member.publish(encodeAttributes(memberAttributes), memberAttributesPath(member.id), done)
  })
  return { form, failure: outcome.kind === 'failed' ? outcome.code : undefined }
}

async function publishAgain(publication: Publication): Promise<void> {
  const { member, isEnding } = publication
  while (!isEnding()) {
    if (formFor(member) === 'v3') {
      const others = await new Promise<readonly OtherServer[]>((done) => member.askOthers(done))
      const isMissed = others.some((one) => !one.isOfThisProgram && ignoresV2Entries(one.version))
      if (!isMissed && others.every(({ version }) => version !== undefined)) return
      if (isMissed && (await propose(publication)).failure === undefined) return
    }
    await sleep(LATER_VERSION_CHECK_MS)
  }
}
