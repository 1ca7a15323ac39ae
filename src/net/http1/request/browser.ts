/** Tells browsers from other programs, by headers that a web page can neither forge nor remove. */

/** Looks up a request header by its lower-case name. */
export type HeaderLookup = (name: string) => string | undefined

/**
 * What a proxy removes from a request that it has admitted. The member would otherwise judge the
 * page again, by its own names and by the proxy's client certificate.
 */
export const PAGE_HEADERS: ReadonlySet<string> = new Set([
  'origin',
  'sec-fetch-site',
  'accept-language',
  'user-agent',
])

/** PowerShell and many crawlers also call themselves Mozilla, but name no browser engine. */
const BROWSER_ENGINE = /^Mozilla\/5\.0 .*(?:AppleWebKit|Gecko)\//
/** A page cannot set `Accept-Encoding`: it has `deflate`, or `identity` in a range request. */
const BROWSER_ENCODINGS = /deflate|identity/

/**
 * Whether a browser sent the request. Browsers send `Sec-Fetch-*` only to HTTPS and loopback URLs.
 * A page can change `Accept-Language`, and in some browsers `User-Agent`, but cannot omit either.
 */
export function isFromBrowser(header: HeaderLookup): boolean {
  if (header('sec-fetch-site') !== undefined) return true
  // Node's `fetch` sends the mode without the site, which no browser does.
  if (header('sec-fetch-mode') !== undefined) return false
  if (BROWSER_ENGINE.test(header('user-agent') ?? '')) return true
  const hasLanguage = header('accept-language') !== undefined
  return hasLanguage && BROWSER_ENCODINGS.test(header('accept-encoding') ?? '')
}
