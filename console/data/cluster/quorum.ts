/** The number of voting members, and how many of them are connected. */
export interface Voters {
  readonly count: number
  readonly connected: number
}

/** The majority of `count` voters. */
export const quorumOf = (count: number): number => Math.floor(count / 2) + 1

/** Describes the fault tolerance of these voters, as the end of a sentence. */
export function votesText({ count, connected }: Voters): string {
  if (count <= 1) return 'one member votes alone: while it is down, so is the cluster.'
  const needed = quorumOf(count)
  if (needed === count) {
    const all = count === 2 ? 'both' : 'all'
    return connected < count
      ? `${count} members vote, and ${all} must run. Only ${connected} would: the cluster stops.`
      : `${count} members vote, and ${all} must run.`
  }
  const rule = `${count} members vote, and ${needed} of them must run`
  if (connected < needed) return `${rule}. Only ${connected} would: the cluster stops.`
  if (connected === needed)
    return `${rule}. No more are connected: one more failure stops the cluster.`
  return `${rule}.`
}
