/** The checks of `etcdctl doctor` and of the console's cluster page. */
import { checkLatency } from './check-latency.js'
import { checkMaintenance } from './check-maintenance.js'
import { checkMembers } from './check-members.js'
import { checkSpace } from './check-space.js'
import type { Examination } from './examination.js'
import { type Finding, worstFirst } from './finding.js'

/** What could not be checked and why, as full sentences. */
export const uncheckedOf = ({ unseen }: Examination): readonly string[] => unseen

/** All findings, most severe first. */
export const findingsOf = (examination: Examination): readonly Finding[] =>
  worstFirst(
    [checkMembers, checkMaintenance, checkSpace, checkLatency].flatMap((check) =>
      check(examination),
    ),
  )
