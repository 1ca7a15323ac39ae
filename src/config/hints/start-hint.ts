/** Hints for an invalid setting or a failed start. They follow etcd's own error message. */
import { environmentName, type FlagDefinition } from '../flags/flag-definition.js'
import { knownFlags } from '../flags/flag-table.js'
import { spellingOf } from '../flags/number-spellings.js'
import { LOG_LEVELS } from '../sections/log-package-levels.js'
import { portOwner } from './port-owner.js'

type Hint = (...found: string[]) => string | undefined

const withScheme = (address: string): string | undefined =>
  address === ''
    ? 'write NAME=URL, such as default=http://localhost:2380'
    : address.includes('://')
      ? undefined
      : `add a scheme to the URL: http://${address}`

function portInUseHint(host: string, port: string): string {
  const holder = portOwner(Number(port))
  const who = holder === undefined ? 'another process' : holder
  return `${host}:${port} is in use by ${who}: stop that process, or choose another port`
}

/** Dashes that word processors substitute for `--`. */
const ODD_DASH = /^[\u2010-\u2015\u2212]+/

function strayWord(word: string): string {
  if (ODD_DASH.test(word)) {
    return `the leading dash is not an ASCII hyphen: type --${word.replace(ODD_DASH, '')}`
  }
  return 'flags start with --, and values that contain spaces must be quoted'
}

/** Matched against the error message. */
const HINTS: readonly (readonly [RegExp, Hint])[] = [
  [/parse "([^"]*)": first path segment in URL cannot contain colon/, withScheme],
  [/URL scheme must be http, https, unix, or unixs: (.*)$/, withScheme],
  [
    /(?:-cors|ETCD_CORS): URL address does not have the form "host:port": (.*)$/,
    (url) => `add the port of the web page: ${url}:${url.startsWith('https:') ? 443 : 80}`,
  ],
  [/URL address does not have the form "host:port": (.*)$/, (url) => `add a port: ${url}:2379`],
  [/URL must not contain a path: (https?:\/\/[^/]+)/, (url) => `write ${url}`],
  [
    /^expected IP in URL for binding/,
    () =>
      'listen on an IP address of this machine or on 0.0.0.0; use host names in the advertised ' +
      'URLs',
  ],
  [/^listen tcp (.*):(\d+): bind: address already in use/, portInUseHint],
  [
    /^listen tcp (.*):\d+: bind: cannot assign requested address/,
    (host) => `this machine has no address ${host}: use 0.0.0.0 to listen on all interfaces`,
  ],
  [/^"(.*)" is not a valid flag$/, strayWord],
  [
    /^couldn't find local name "(.*)" in the initial cluster configuration/,
    (name) => `--name is ${name || 'empty'}: --initial-cluster must have this name too`,
  ],
  [/^--logger=capnslog is removed/, () => 'remove --logger: only zap is supported'],
  [/^unrecognized level: /, () => `valid values: ${LOG_LEVELS.join(', ')}`],
  [/^unknown auto-compaction-mode /, () => 'valid values: periodic, revision'],
  [/time: missing unit in duration "([\d.]+)"/, (text) => `write ${text}s, ${text}m or ${text}h`],
  [/time: unknown unit "d" in duration "(\d+)d"/, (days) => `write ${Number(days) * 24}h`],
]

/** The error for an invalid value on the command line or in the environment. */
const INVALID_VALUE = /^invalid (?:boolean )?value "(.*?)" for (?:flag )?-?([\w.-]+): (.*)$/s

/** How to write a valid value instead of `text`; undefined if there is no advice. */
export function valueHint(flag: FlagDefinition, text: string): string | undefined {
  switch (flag.kind) {
    case 'boolean':
      return 'valid values: true, false'
    case 'integer':
    case 'unsigned':
    case 'uint32':
      return spellingOf(text, flag.unit)
    case 'duration':
      if (/^\d+$/.test(text)) return `write ${text}s or ${text}ms`
      return /^\d+d$/.test(text) ? `write ${Number.parseInt(text, 10) * 24}h` : 'write it as 1m30s'
    case 'urls':
      return /^,|,,|,$/.test(text)
        ? 'the list has an empty item: remove the extra comma'
        : undefined
    case 'choice':
      return `valid values: ${(flag.choices ?? []).join(', ')}`
    default:
      return undefined
  }
}

/** A hint for an error; undefined if there is nothing to add. */
export function startHint(error: string): string | undefined {
  const [, text = '', name = ''] = INVALID_VALUE.exec(error) ?? []
  const flag = knownFlags.find((one) => one.name === name || environmentName(one.name) === name)
  const ofValue = flag === undefined ? undefined : valueHint(flag, text)
  if (ofValue !== undefined) return ofValue
  for (const [pattern, hint] of HINTS) {
    const found = pattern.exec(error)
    if (found !== null) return hint(...found.slice(1))
  }
  return undefined
}
