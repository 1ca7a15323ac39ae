/** Parses alternative names and name constraints (RFC 5280 4.2.1.6), as strictly as Go. */
import { isIP } from 'node:net'
import type { DerValue } from './der.js'

/** The names of each kind in an extension, as latin1 strings of their bytes. */
export interface GeneralNames {
  readonly dns: string[]
  readonly email: string[]
  readonly uri: string[]
  readonly ip: string[]
}
/** The kinds that are verified, by tag. */
export const NAME_KINDS: Readonly<Record<number, keyof GeneralNames>> = {
  129: 'email',
  130: 'dns',
  134: 'uri',
  135: 'ip',
}

/** The usual notation for the bytes of an IP address, without abbreviations. */
export function addressText(address: string): string {
  const bytes = Buffer.from(address, 'latin1')
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}\B/g, '$&:')
}

/**
 * The domain in lower case. Undefined unless the text is empty, or consists of printable labels
 * between single dots.
 */
export const domainOf = (text: string): string | undefined =>
  /^(?:[!-\-/-~]+(?:\.[!-\-/-~]+)*)?$/.test(text) ? text.toLowerCase() : undefined

/** The email address with its domain in lower case; undefined if it is malformed or quoted. */
export function parseMailbox(mailbox: string): string | undefined {
  const [, local = '', host = ''] = /^([\w!#$%&'*+/=?^`{|}~.-]+)@(.*)$/.exec(mailbox) ?? []
  const domain = domainOf(host)
  return !domainOf(local) || domain === undefined ? undefined : `${local}@${domain}`
}

const URI = /^([a-z][a-z\d+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)(?:\?[^#]*)?(#.*)?$/i
const AUTHORITY =
  /^(?:[\w.~!$&'()*+,;=:%@-]*@)?((?:\[([\da-f:.]+)\]|([\w.~!$&'()*+,;=:<>"-]*))(?::\d*)?)$/i
const BAD_ESCAPE = /%(?![\da-f]{2})/i

function isAuthority(authority: string, scheme: string): boolean {
  const [, host, address, name = ''] = AUTHORITY.exec(authority) ?? []
  if (host === undefined || domainOf(host) === undefined) return false
  if (address !== undefined) return isIP(address) === 6
  const colon = /^https?:$/i.test(scheme) ? name.indexOf(':') : name.lastIndexOf(':')
  return colon < 0 || /^:\d*$/.test(name.slice(colon))
}

/**
 * Whether Go accepts the URI. The class `URL` cannot decide this: it repairs what Go rejects, and
 * rejects relative references.
 */
function isUri(uri: string): boolean {
  if (/[^ -~]/.test(uri)) return false
  const [, scheme = '', authority = '', path = '', fragment = ''] = URI.exec(uri) ?? []
  if (scheme === '' && /^[^/]*:/.test(path)) return false
  const isOpaque = scheme !== '' && !path.startsWith('/')
  const escaped = [authority, isOpaque ? '' : path, fragment]
  return !escaped.some((part) => BAD_ESCAPE.test(part)) && isAuthority(authority, scheme)
}

/** An address followed by a mask of ones and then zeros. */
function isNetwork(network: string): boolean {
  const mask = Buffer.from(network.slice(network.length / 2), 'latin1').toString('hex')
  return [8, 32].includes(network.length) && /^f*[8ce]?0*$/.test(mask)
}

const isAscii = (text: string): boolean => !/[\x80-\xff]/.test(text)
const isDomainConstraint = (text: string): boolean =>
  domainOf(text.replace(/^\.(?=.)/, '')) !== undefined

type Syntax = Readonly<Record<keyof GeneralNames, (text: string) => boolean>>
const SYNTAX: Readonly<Record<'name' | 'constraint', Syntax>> = {
  name: { dns: isAscii, email: isAscii, uri: isUri, ip: ({ length }) => [4, 16].includes(length) },
  constraint: {
    dns: isDomainConstraint,
    email: (text) =>
      text.includes('@') ? parseMailbox(text) !== undefined : isDomainConstraint(text),
    uri: (text) => isIP(text) === 0 && isDomainConstraint(text),
    ip: isNetwork,
  },
}

/** Sorts names or constraints by kind, and skips other kinds. Throws if one is malformed. */
export function namesIn(values: readonly DerValue[], role: keyof typeof SYNTAX): GeneralNames {
  const names: GeneralNames = { dns: [], email: [], uri: [], ip: [] }
  for (const { tag, text } of values) {
    const kind = NAME_KINDS[tag]
    if (kind === undefined) continue
    if (!SYNTAX[role][kind](text)) throw new Error(`x509: malformed ${kind} ${role}`)
    names[kind].push(text)
  }
  return names
}
