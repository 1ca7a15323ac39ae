/** The first position in [from, until) whose key is not below `key`; `until` if there is none. */
export function lowerBound(
  keys: readonly string[],
  key: string,
  from = 0,
  until = keys.length,
): number {
  let low = from
  let high = until
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((keys[middle] as string) < key) low = middle + 1
    else high = middle
  }
  return low
}
