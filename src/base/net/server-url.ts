/** The URLs of members, validated as in etcd: in flags, membership requests and discovery data. */
import { compareGo } from '../format/go-json.js'
import { type Parsed, refused, value } from '../parsed.js'
import { parseGoUrl, splitHostPort, trimSpace } from './go-url.js'

/** One URL to listen on, to advertise or to find a peer at. It has no path, except for a socket. */
export interface ServerUrl {
  /** The canonical form, as Go serializes it. URLs are compared by this string. */
  readonly text: string
  readonly scheme: 'http' | 'https' | 'unix' | 'unixs'
  /**
   * `host:port` as given, IPv6 in brackets. For a socket: the first part of its path, may be ''.
   */
  readonly host: string
  /** Path of a unix socket after `host`; '' for http and https. */
  readonly path: string
}

/** Parses one server URL, ignoring surrounding spaces. Error messages match etcd's. */
export function parseServerUrl(given: string): Parsed<ServerUrl> {
  const raw = trimSpace(given)
  const parsed = parseGoUrl(raw)
  if (parsed.kind === 'refused') return parsed
  const { scheme, host, path, text } = parsed.value
  switch (scheme) {
    case 'http':
    case 'https':
      if (splitHostPort(host).kind === 'refused') {
        return refused(`URL address does not have the form "host:port": ${raw}`)
      }
      if (path !== '') return refused(`URL must not contain a path: ${raw}`)
      return value({ text, scheme, host, path })
    case 'unix':
    case 'unixs':
      return value({ text, scheme, host, path })
    default:
      return refused(`URL scheme must be http, https, unix, or unixs: ${raw}`)
  }
}

/** Sorts by text, as etcd keeps every list of URLs. */
export function sortUrls(urls: readonly ServerUrl[]): readonly ServerUrl[] {
  return [...urls].sort((left, right) => compareGo(left.text, right.text))
}

/** Parses and sorts a list of URLs, keeping duplicates. An empty list is an error. */
export function parseServerUrls(texts: readonly string[]): Parsed<readonly ServerUrl[]> {
  if (texts.length === 0) return refused('no valid URLs given')
  const urls: ServerUrl[] = []
  for (const text of texts) {
    const parsed = parseServerUrl(text)
    if (parsed.kind === 'refused') return parsed
    urls.push(parsed.value)
  }
  return value(sortUrls(urls))
}

export function urlTexts(urls: readonly ServerUrl[]): readonly string[] {
  return urls.map((url) => url.text)
}
