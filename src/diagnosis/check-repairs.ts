/** Reports automatic repairs, so that they do not hide a failing disk. */
import type { Examination } from './examination.js'
import type { Finding } from './finding.js'

export const checkRepairs = ({ observations }: Examination): readonly Finding[] =>
  observations.flatMap(({ metrics, name: about }): readonly Finding[] => {
    const count = metrics?.samples('etcd_server_recent_repairs')[0]?.value ?? 0
    if (count === 0) return []
    const times = count === 1 ? 'once' : `${count} times`
    const what = `It repaired corrupt or missing files ${times} in the last 24 hours.`
    const remedy =
      'check its disk and the kernel log, and replace a failing disk; member/repairs in its ' +
      'data directory lists the repairs'
    return [{ severity: 'danger', about, what, remedy }]
  })
