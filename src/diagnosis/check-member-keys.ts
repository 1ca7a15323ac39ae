import { idToHex } from '../base/ids.js'
import type { Examination } from './examination.js'
import type { Finding } from './finding.js'

/** Names the members that authentication does not protect on the peer port. */
export function checkMemberKeys({ observations }: Examination): readonly Finding[] {
  const ids = observations
    .flatMap(({ metrics }) => metrics?.samples('etcd_network_member_without_key') ?? [])
    .map(({ labels }) => labels.Member)
  return observations
    .filter(({ member }) => ids.includes(idToHex(member.ID)))
    .map(({ name }) => ({
      severity: 'advice',
      about: name,
      what:
        'It has no member key, so any process that reaches the peer ports can take its place and ' +
        'read all data, although authentication is enabled.',
      remedy:
        'run release 2.1.0 or later on all members, with peer URLs that do not lead to an HTTP ' +
        'proxy, or enable mTLS for peers',
    }))
}
