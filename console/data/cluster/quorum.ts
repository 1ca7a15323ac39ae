/** The number of voting members, and how many of them are connected. */
export interface Voters {
  readonly count: number
  readonly connected: number
}

/** The majority of `count` voters. */
export const quorumOf = (count: number): number => Math.floor(count / 2) + 1

/** Describes these voters and their fault tolerance, to follow "The cluster has". */
export function votesText({ count, connected }: Voters): string {
  if (count <= 1) return 'one voter, which is a single point of failure.'
  const needed = quorumOf(count)
  const size = `${count} voters and a quorum of ${needed}.`
  if (connected < needed) return `${size} With only ${connected} connected, writes stop.`
  return connected === needed ? `${size} If one more member fails, writes stop.` : size
}
