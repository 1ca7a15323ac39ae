/** The findings of `etcdctl doctor`. */

/** `broken`: failing now. `danger`: will fail soon, or after one more failure. */
const SEVERITIES = ['broken', 'danger', 'advice'] as const
export type Severity = (typeof SEVERITIES)[number]

export interface Finding {
  readonly severity: Severity
  /** The names of the affected members, or `cluster`. */
  readonly about: string
  /** The problem and its consequence, as full sentences. */
  readonly what: string
  /** The action that fixes it. */
  readonly remedy: string
  /** Shell commands that carry out the remedy, in order and ready to paste. */
  readonly commands?: readonly string[]
}

/** Sorts by severity, most severe first. The sort is stable. */
export const worstFirst = (findings: readonly Finding[]): readonly Finding[] =>
  findings.toSorted(
    (one, other) => SEVERITIES.indexOf(one.severity) - SEVERITIES.indexOf(other.severity),
  )
