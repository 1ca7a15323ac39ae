/** Lists the checks that lacked their data, so that silence is not mistaken for health. */
import { fsyncLatency, timeoutsOf } from './check-latency.js'
import { type Examination, isUp, listed, type Observation } from './examination.js'
import { hasExtensions } from './suggestion.js'

/** One sentence for each group of checks that could not run, and why. */
export function missingChecks({ observations }: Examination): readonly string[] {
  const up = observations.filter(isUp)
  const missing = observations.filter((one) => !isUp(one) && one.member.name !== '')
  const measured = up.filter(({ metrics }) => metrics !== undefined)
  const etcd = measured.filter((one) => !hasExtensions(one))
  const usesPeerTls = ({ member }: Observation): boolean =>
    member.peerURLs.some((url) => url.startsWith('https:'))
  const gaps: readonly (readonly [string, readonly Observation[], string])[] = [
    [
      'Space, latency and certificates of',
      missing.filter(({ metrics }) => metrics === undefined),
      'no response',
    ],
    ['Space and lag of', missing.filter(({ metrics }) => metrics !== undefined), 'no status'],
    [
      'Latency, timeouts, compaction, certificates, file descriptors, backups and tenants of',
      up.filter(({ metrics }) => metrics === undefined),
      'no metrics',
    ],
    [
      'Disk latency of',
      measured.filter((one) => fsyncLatency(one) === undefined),
      'too few WAL writes since the start',
    ],
    [
      'Raft timeouts of',
      measured.filter((one) => timeoutsOf(one) === undefined),
      'neither the metrics nor the command line show them',
    ],
    [
      'Clock skew of',
      measured.filter(({ clockAheadMs }) => clockAheadMs === undefined && up.length > 1),
      'the response was too slow or had no time',
    ],
    ['Peer certificates of', etcd.filter(usesPeerTls), 'etcd does not report them'],
    ['Backups of', etcd.length === measured.length ? etcd : [], 'etcd does not report them'],
  ]
  return gaps.flatMap(([checks, members, why]) =>
    members.length === 0 ? [] : [`${checks} ${listed(members.map(({ name }) => name))}: ${why}.`],
  )
}
