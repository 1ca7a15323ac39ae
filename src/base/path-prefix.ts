/**
 * The prefix under which a key is counted in statistics: its first `depth` path components, with
 * the trailing slash. '' for a key without a slash.
 */
export function pathPrefix(key: string, depth: number): string {
  let end = key.startsWith('/') ? 0 : -1
  for (let part = 0; part < depth; part += 1) {
    const next = key.indexOf('/', end + 1)
    if (next < 0) break
    end = next
  }
  return key.slice(0, end + 1)
}
