import type { ByteString } from '../../src/base/bytes/byte-string.js'

/** The parsed URL fragment: a view and its parameters. */
export interface Address {
  readonly view: string
  /** The values are byte strings, because keys are. */
  readonly parameters: Readonly<Record<string, ByteString>>
}

const PLAIN = /[^A-Za-z0-9\-_.~/:@!$'()*,;]/g

const percent = (bytes: ByteString): string =>
  bytes.replace(
    PLAIN,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  )

/** Browsers percent-encode non-ASCII characters, so the result has one character per byte. */
const unpercent = (text: string): ByteString =>
  text.replace(/%([0-9a-f]{2})/gi, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  )

/** `#/keys?prefix=/a/&key=/a/b`. Parameters that are empty or undefined are left out. */
export function writeAddress(
  view: string,
  parameters: Readonly<Record<string, ByteString | undefined>> = {},
): string {
  const given = Object.entries(parameters).filter(
    ([, value]) => value !== undefined && value !== '',
  )
  const query = given.map(([name, value]) => `${name}=${percent(value ?? '')}`).join('&')
  return query === '' ? `#/${view}` : `#/${view}?${query}`
}

export function readAddress(hash: string): Address {
  const [, view = '', query = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash) ?? []
  const parameters: Record<string, ByteString> = {}
  for (const pair of query.split('&')) {
    const at = pair.indexOf('=')
    if (at > 0) parameters[pair.slice(0, at)] = unpercent(pair.slice(at + 1))
  }
  return { view, parameters }
}
