import { type Examination, listed } from './examination.js'
import type { Finding } from './finding.js'
import type { MemberMetrics } from './member-metrics.js'

const what = 'v3 authentication does not protect the v2 API: anyone can write v2 keys.'
const remedy =
  'restart every member with --enable-v2=false (with --config-file: enable-v2: false), or ' +
  'enable v2 authentication and revoke the permissions of the role guest'

/**
 * The finding as one paragraph, for the commands and views with which a user enables
 * authentication.
 */
export const UNPROTECTED_V2_WARNING = `${what} To prevent that, ${remedy}.`

/** Whether a member has v3 authentication enabled, but accepts anonymous v2 writes. */
export const hasUnprotectedV2 = (metrics: MemberMetrics | undefined): boolean =>
  metrics?.value('etcd_server_v2_unprotected') === 1

/**
 * Reports an unprotected v2 API. The finding is only advice, because programs may rely on this
 * default.
 */
export function checkV2Access({ observations }: Examination): readonly Finding[] {
  const names = observations.flatMap(({ name, metrics }) => (hasUnprotectedV2(metrics) ? name : []))
  return names.length === 0 ? [] : [{ severity: 'advice', about: listed(names), what, remedy }]
}
