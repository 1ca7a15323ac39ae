import { idToHex } from '../../base/ids.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { Member } from '../../member/member.js'
import type { Log } from '../../ports/log.js'
import { memberOfFlags } from './member-identity.js'

/**
 * Warns if the flags describe one member and the data directory belongs to another, as with a wrong
 * `--data-dir` or a copy. Startup fails in that case if the backend has both members; this check
 * covers members that are only in the Raft log. The peers report only an id mismatch.
 */
export function warnOfForeignDirectory(
  { id, membership }: Pick<Member, 'id' | 'membership'>,
  config: Pick<ServerConfig, 'name' | 'dataDir' | 'initialAdvertisePeerUrls'>,
  log: Pick<Log, 'warn'>,
): void {
  const named = memberOfFlags({ id, members: membership.members() }, config)
  if (named === undefined) return
  const owner = membership.member(id)
  log.warn(
    'the data directory does not belong to the member in the flags; stop this member and ' +
      'check --data-dir, or replace the member if its own directory is lost',
    {
      'data-dir': config.dataDir,
      'member-of-directory': `${owner?.name ?? ''} (${idToHex(id)})`,
      'member-of-flags': `${named.name} (${idToHex(named.id)})`,
    },
  )
}
