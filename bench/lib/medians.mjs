/** A machine that others use too is faster in one second than in the next: of several figures the median counts. */
export const median = (amounts) => amounts.toSorted((a, b) => a - b)[Math.floor(amounts.length / 2)]

/** The same of each figure in a list of such records. */
export function medians(turns) {
  const names = Object.keys(turns[0])
  return Object.fromEntries(names.map((name) => [name, median(turns.map((turn) => turn[name]))]))
}
