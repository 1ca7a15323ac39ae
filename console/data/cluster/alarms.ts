export interface Alarm {
  /** Omitted for a cluster-wide alarm. */
  readonly memberID?: string | undefined
  readonly alarm: string
}

const ALARM = /^(?:memberID:(\d+) )?alarm:(\w+)/

/**
 * Extracts the alarms from the errors in a member's status. An Alarm request would go through the
 * Raft log: it is written to every member's disk and gets no response without a quorum.
 */
export const alarmsOf = (errors: readonly string[]): Alarm[] =>
  errors.flatMap((text) => {
    const [, memberID, alarm] = ALARM.exec(text) ?? []
    return alarm === undefined ? [] : [{ memberID, alarm }]
  })
