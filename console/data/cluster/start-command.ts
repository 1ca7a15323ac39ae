import type { MemberEntry } from '../../member/messages.js'
import { idName } from '../hex-ids.js'
import { shellWord } from '../shell-word.js'

/** The scheme and the host of an HTTP(S) URL with a port. */
const SCHEME_AND_HOST = /^(https?:\/\/)([^/]+)(?=:\d+$)/i
/** A member can listen only on `localhost` or an IP address. */
const BINDABLE_HOST = /^(localhost|[\d.]+|\[.*\])$/

/** The settings of a new member that the cluster does not store before the member has started. */
export interface StartSettings {
  readonly name: string
  /** Empty = the defaults. */
  readonly clientUrls: readonly string[]
}

/** Splits a list of URLs that a user typed. */
export const urlsIn = (text: string): string[] => text.split(/[\s,]+/).filter((url) => url !== '')

/** Throws if a member with these settings could not start alongside `members`. */
export function checkStartSettings(
  { name, clientUrls }: StartSettings,
  members: readonly MemberEntry[],
): void {
  if (name === '') throw new Error('The name must not be blank.')
  if (/[=,/]/.test(name)) throw new Error('The name must not contain "=", "," or "/".')
  if (members.some((member) => member.name === name))
    throw new Error(`The cluster already has a member named ${name}. Choose another name.`)
  const invalid = clientUrls.find((url) => !SCHEME_AND_HOST.test(url))
  if (invalid !== undefined)
    throw new Error(
      `The client URL ${invalid} must have the form http://HOST:PORT or https://HOST:PORT.`,
    )
  for (const url of clientUrls) {
    const [owner, ...others] = members.filter(({ clientURLs = [], peerURLs = [] }) =>
      [...clientURLs, ...peerURLs].includes(url),
    )
    // Members may share the default URL, or that of a load balancer.
    if (owner !== undefined && others.length === 0 && !url.includes('//localhost:'))
      throw new Error(
        `The URL ${url} belongs to the member ${owner.name || idName(owner.ID)}. Enter the new member's own client URL.`,
      )
  }
}

/** Replaces each host name with all addresses, because the console cannot resolve names. */
function listenUrls(urls: readonly string[]): string[] {
  const bindable = (start: string, scheme: string, host: string): string =>
    BINDABLE_HOST.test(host) ? start : `${scheme}0.0.0.0`
  return [...new Set(urls.map((url) => url.replace(SCHEME_AND_HOST, bindable)))]
}

/** The command that starts `member`. Other unstarted members have no name, so their id is used. */
export function startCommand(
  { name, clientUrls }: StartSettings,
  { ID, peerURLs = [] }: MemberEntry,
  members: readonly MemberEntry[],
): string {
  const cluster = members.flatMap((one) => {
    const called = one.ID === ID ? name : one.name || idName(one.ID)
    return (one.peerURLs ?? []).map((url) => `${called}=${url}`)
  })
  const flag = (flagName: string, values: readonly string[]): string[] =>
    values.length === 0 ? [] : [`--${flagName} ${shellWord(values.join(','))}`]
  return [
    `etcd --name ${shellWord(name)}`,
    ...flag('initial-advertise-peer-urls', peerURLs),
    ...flag('listen-peer-urls', listenUrls(peerURLs)),
    ...flag('advertise-client-urls', clientUrls),
    ...flag('listen-client-urls', listenUrls(clientUrls)),
    '--initial-cluster-state existing',
    ...flag('initial-cluster', cluster),
  ].join(' \\\n  ')
}
