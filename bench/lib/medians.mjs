/**
 * Benchmarks report medians, because the speed of a shared machine varies from second to second.
 */
export const median = (amounts) => amounts.toSorted((a, b) => a - b)[Math.floor(amounts.length / 2)]

/** The median of each field of a list of results. */
export function medians(rounds) {
  const names = Object.keys(rounds[0])
  return Object.fromEntries(names.map((name) => [name, median(rounds.map((round) => round[name]))]))
}
