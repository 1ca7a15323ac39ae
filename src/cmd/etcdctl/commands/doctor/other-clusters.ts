/** Finds the endpoints that belong to another cluster than the examined one. */
import { idToHex } from '../../../../base/ids.js'
import type { OtherCluster } from '../../../../diagnosis/examination.js'
import type { Member, StatusResponse } from '../../../../wire/rpc.js'

/** What one endpoint says about itself and its cluster. */
export interface ClusterView {
  readonly endpoint: string
  readonly status: StatusResponse
  /** Undefined if the endpoint rejected the call, as a learner of etcd does. */
  readonly members: readonly Member[] | undefined
  /** When its process started, in Unix seconds. Only needed if two endpoints share a member id. */
  readonly startedS?: number | undefined
}

const idOf = ({ status }: ClusterView): bigint => status.header?.memberId ?? 0n
const ownEntry = (view: ClusterView): Member | undefined =>
  view.members?.find(({ ID }) => ID === idOf(view))
const differ = <Value>(one: Value | undefined, other: Value | undefined): boolean =>
  one !== undefined && other !== undefined && one !== other

/** Only a member with a leader has a current member list. */
const excludes = ({ members, status }: ClusterView, other: ClusterView): boolean =>
  status.leader !== 0n && members !== undefined && !members.some(({ ID }) => ID === idOf(other))

/**
 * Equal cluster ids prove nothing: `--force-new-cluster` keeps the id, and two bootstraps with the
 * same flags get the same cluster id and member id.
 */
export function areSeparate(one: ClusterView, other: ClusterView): boolean {
  if (one.status.header?.clusterId !== other.status.header?.clusterId) return true
  if (idOf(one) === idOf(other)) {
    const [urls, otherUrls] = [one, other].map((view) => ownEntry(view)?.clientURLs.join())
    return differ(urls, otherUrls) || differ(one.startedS, other.startedS)
  }
  return one.status.leader !== other.status.leader && (excludes(one, other) || excludes(other, one))
}

/** Groups the views that are separate from `reference` by cluster. */
export function otherClustersOf(
  reference: ClusterView,
  views: readonly ClusterView[],
): readonly OtherCluster[] {
  const groups: ClusterView[][] = []
  for (const view of views.filter((one) => areSeparate(reference, one))) {
    const group = groups.find((known) => known.every((one) => !areSeparate(one, view)))
    if (group === undefined) groups.push([view])
    else group.push(view)
  }
  return groups.map((group) => ({
    clusterId: group[0]?.status.header?.clusterId ?? 0n,
    revision: Math.max(...group.map(({ status }) => status.header?.revision ?? 0)),
    members: group.map((view) => ({
      name: ownEntry(view)?.name || idToHex(idOf(view)),
      endpoint: view.endpoint,
    })),
  }))
}
