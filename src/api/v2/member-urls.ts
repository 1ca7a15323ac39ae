/** Parses and validates the peer URLs of a membership change, with etcd's error texts. */
import { parseServerUrls, urlTexts } from '../../base/net/server-url.js'

type PeerUrls =
  | { readonly kind: 'urls'; readonly urls: readonly string[] }
  | { readonly kind: 'bad'; readonly reason: string }

const bad = (reason: string): PeerUrls => ({ kind: 'bad', reason })

/** The body's type as Go prints it. */
const GO_TYPE = 'struct { PeerURLs []string "json:\\"peerURLs\\"" }'

/** The name that Go's errors use for the type of a JSON value. */
function jsonKind(value: unknown): string {
  if (Array.isArray(value)) return 'array'
  if (typeof value === 'boolean') return 'bool'
  return typeof value
}

/** Reads `{"peerURLs":["http://host:port"]}`; names match in any case, as Go's do. */
export function parsePeerUrls(text: string): PeerUrls {
  if (text.trim() === '') return bad('unexpected end of JSON input')
  const parsed = parseJson(text)
  if (parsed.kind === 'bad') return parsed
  const { value } = parsed
  if (value === null) return bad('no valid URLs given')
  if (typeof value !== 'object' || Array.isArray(value)) {
    return bad(`json: cannot unmarshal ${jsonKind(value)} into Go value of type ${GO_TYPE}`)
  }
  const found = Object.entries(value).findLast(([name]) => name.toLowerCase() === 'peerurls')?.[1]
  if (found === undefined || found === null) return bad('no valid URLs given')
  if (!Array.isArray(found)) {
    return bad(
      `json: cannot unmarshal ${jsonKind(found)} into Go struct field .peerURLs of type []string`,
    )
  }
  const texts: string[] = []
  for (const item of found) {
    if (item !== null && typeof item !== 'string') {
      return bad(
        `json: cannot unmarshal ${jsonKind(item)} into Go struct field .peerURLs of type string`,
      )
    }
    texts.push((item ?? '').toWellFormed())
  }
  const urls = parseServerUrls(texts)
  return urls.kind === 'value' ? { kind: 'urls', urls: urlTexts(urls.value) } : bad(urls.reason)
}

type Json =
  | { readonly kind: 'json'; readonly value: unknown }
  | { readonly kind: 'bad'; readonly reason: string }

function parseJson(text: string): Json {
  try {
    return { kind: 'json', value: JSON.parse(text) }
  } catch {
    return { kind: 'bad', reason: jsonProblem(text) }
  }
}

const VALUE_START = /[{["\-0-9tfn]/

/** Go's error text for the most common JSON errors: an invalid first character, or truncation. */
function jsonProblem(text: string): string {
  const [first = ''] = text.trimStart()
  if (VALUE_START.test(first)) return 'unexpected end of JSON input'
  const shown = first === "'" ? "'\\''" : `'${first}'`
  return `invalid character ${shown} looking for beginning of value`
}
