import { parseMembers } from '../../core/membership/cluster-member.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { FindDataLoss } from '../../member/ports.js'
import { type CallOptions, fetchMembers } from '../../net/peer/calls/cluster-discovery.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { findDataLossIn } from '../datadir/data-loss-marker.js'

/** Reads the member list from the peer ports of the other members. */
export function dataLossFinder(
  { id, clusterId }: Pick<StartPoint, 'id' | 'clusterId'>,
  dataDir: string,
  calls: CallOptions,
): FindDataLoss {
  return async (urls, done) => {
    const failures: string[] = []
    for (const url of urls) {
      const remote = await fetchMembers([url], calls, ({ address, error }) => {
        failures.push(`${address}: ${error}`)
      })
      const members = remote?.clusterId === clusterId ? parseMembers(remote.membersJson) : undefined
      if (members !== undefined)
        return done(findDataLossIn({ disk: nodeDisk, dataDir }, id, members))
      if (remote !== undefined) failures.push(`${url}: no member list of this cluster`)
    }
    done({ kind: 'unknown', reason: failures.join('; ') })
  }
}
