/** The `search` and `ndots` settings of `/etc/resolv.conf`. */
export interface SearchDomains {
  /** Suffixes to try, each with its trailing dot; at most SUFFIXES_MAX. */
  readonly suffixes: readonly string[]
  /** A name with at least this many dots is tried as it is before any suffix is appended. */
  readonly dotsMin: number
}

/** More than any resolver accepts. Further suffixes are ignored. */
const SUFFIXES_MAX = 32
const DOTS_MIN_DEFAULT = 1
const DOTS_MIN_MAX = 15

const rooted = (name: string): string => (name.endsWith('.') ? name : `${name}.`)

/** Parses resolv.conf. Without `search` or `domain`, the domain of the host name is used. */
export function parseSearchDomains(text: string, hostName: string): SearchDomains {
  let suffixes: readonly string[] | undefined
  let dotsMin = DOTS_MIN_DEFAULT
  for (const line of text.split('\n')) {
    const [keyword, ...words] = line.trim().split(/\s+/)
    if (keyword === 'search') suffixes = words
    if (keyword === 'domain') suffixes = words.slice(0, 1)
    if (keyword !== 'options') continue
    for (const word of words) {
      const dots = /^ndots:(\d+)$/.exec(word)?.[1]
      if (dots !== undefined) dotsMin = Math.min(Number(dots), DOTS_MIN_MAX)
    }
  }
  const dot = hostName.indexOf('.')
  const own = dot > 0 && dot < hostName.length - 1 ? [hostName.slice(dot + 1)] : []
  return { suffixes: (suffixes ?? own).map(rooted).slice(0, SUFFIXES_MAX), dotsMin }
}

/** The fully qualified names to query, in the order that libc and Go use. */
export function fullNames(name: string, { suffixes, dotsMin }: SearchDomains): readonly string[] {
  if (name.endsWith('.')) return [name]
  const completed = suffixes.map((suffix) => (suffix === '.' ? `${name}.` : `${name}.${suffix}`))
  const isEnough = name.split('.').length - 1 >= dotsMin
  return isEnough ? [`${name}.`, ...completed] : [...completed, `${name}.`]
}
