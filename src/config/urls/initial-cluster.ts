import { isIP } from 'node:net'
import { isError } from '../../base/any-realm.js'
import { goQuote, goQuoteList, type Parsed, value } from '../../cli/go-value.js'
import {
  isSocket,
  parseServerUrls,
  type ServerUrl,
  sortUrls,
  splitHostPort,
  urlTexts,
} from './server-url.js'

/** URLs by member name; those of a name are sorted, duplicates kept. */
export type UrlsByName = ReadonlyMap<string, readonly ServerUrl[]>

/** The initial members, from `--initial-cluster`. */
export interface InitialCluster {
  readonly text: string
  /** Empty while `problem` is set. */
  readonly members: UrlsByName
  /** etcd's error message if the flag is invalid. */
  readonly problem: string | undefined
}

/** The settings that are checked at bootstrap. */
interface FirstStart {
  readonly name: string
  readonly initialCluster: InitialCluster
  readonly initialClusterState: 'new' | 'existing'
  readonly initialAdvertisePeerUrls: readonly ServerUrl[]
}

/**
 * Parses `name=url,name=url`. A repeated name collects several URLs, and empty items are skipped.
 * An item without `=` has an empty URL, which is rejected like any invalid URL.
 */
export function parseUrlsByName(text: string): Parsed<UrlsByName> {
  const texts = new Map<string, string[]>()
  for (const part of text.split(',')) {
    if (part === '') continue
    const equals = part.indexOf('=')
    const name = equals < 0 ? part : part.slice(0, equals)
    const urls = texts.get(name) ?? []
    urls.push(equals < 0 ? '' : part.slice(equals + 1))
    texts.set(name, urls)
  }
  const members = new Map<string, readonly ServerUrl[]>()
  for (const [name, list] of texts) {
    const urls = parseServerUrls(list)
    if (urls.kind === 'refused') return urls
    members.set(name, urls.value)
  }
  return value(members)
}

/** Sorted `name=url` pairs joined by commas: the text that goes into logs and errors. */
export function formatUrlsByName(members: UrlsByName): string {
  const pairs: string[] = []
  for (const [name, urls] of members) for (const url of urls) pairs.push(`${name}=${url.text}`)
  return pairs.sort().join(',')
}

/** Parses `--initial-cluster` but defers any error: a member with data never uses the flag. */
export function createInitialCluster(text: string): InitialCluster {
  const parsed = parseUrlsByName(text)
  return parsed.kind === 'value'
    ? { text, members: parsed.value, problem: undefined }
    : { text, members: new Map(), problem: parsed.reason }
}

/**
 * Resolves the host name of a `host:port`, other than `localhost`, to an IP address. Rejects on
 * failure. The implementation decides how long to retry.
 */
export type ResolveHost = (hostAndPort: string) => Promise<string>

/** Outcome of the checks before the first start. */
type InitialClusterCheck =
  | Readonly<{ kind: 'checked'; members: UrlsByName }>
  | Readonly<{ kind: 'refused'; error: string }>

async function resolvedText(url: ServerUrl, resolveHost: ResolveHost): Promise<string> {
  if (isSocket(url)) return url.text
  const split = splitHostPort(url.host)
  if (split.kind === 'refused') return url.text
  const { host } = split.value
  if (host === 'localhost' || isIP(host) !== 0) return url.text
  const resolved = await resolveHost(url.host)
  return url.text.replace(url.host, () => resolved)
}

/** How two URL lists differ, or undefined. Compares the strings first, then resolved addresses. */
async function urlsDifference(
  advertised: readonly ServerUrl[],
  inCluster: readonly ServerUrl[],
  resolveHost: ResolveHost,
): Promise<string | undefined> {
  const [left, right] = [urlTexts(sortUrls(advertised)), urlTexts(sortUrls(inCluster))]
  if (left.length !== right.length) return `len(${goQuoteList(left)}) != len(${goQuoteList(right)})`
  if (left.every((text, index) => text === right[index])) return undefined
  try {
    const resolve = (url: ServerUrl): Promise<string> => resolvedText(url, resolveHost)
    const resolvedLeft = (await Promise.all(advertised.map(resolve))).sort()
    const resolvedRight = (await Promise.all(inCluster.map(resolve))).sort()
    for (const [index, text] of resolvedLeft.entries()) {
      const other = resolvedRight[index] ?? ''
      if (text !== other) return `resolved urls: ${goQuote(text)} != ${goQuote(other)}`
    }
    return undefined
  } catch (thrown) {
    return isError(thrown) ? thrown.message : String(thrown)
  }
}

async function advertiseMismatch(
  config: Pick<FirstStart, 'name' | 'initialAdvertisePeerUrls'>,
  inCluster: readonly ServerUrl[],
  resolveHost: ResolveHost,
): Promise<string | undefined> {
  const { name, initialAdvertisePeerUrls } = config
  const difference = await urlsDifference(initialAdvertisePeerUrls, inCluster, resolveHost)
  if (difference === undefined) return undefined
  const advertised = urlTexts(sortUrls(initialAdvertisePeerUrls))
  const listed = urlTexts(inCluster)
  const shown = advertised.join(',')
  const unadvertised = [...new Set(listed)].filter((text) => !advertised.includes(text))
  if (unadvertised.length > 0) {
    const missing = unadvertised.map((text) => `${name}=${text}`).join(',')
    return (
      `--initial-cluster has ${missing} but missing from --initial-advertise-peer-urls=${shown} ` +
      `(${difference})`
    )
  }
  // etcd shows what the flag should have been, made from the advertised URLs, as its present value.
  const expected = formatUrlsByName(new Map([[name, initialAdvertisePeerUrls]]))
  const unlisted = [...new Set(advertised)].filter((text) => !listed.includes(text))
  if (unlisted.length > 0) {
    return (
      `--initial-advertise-peer-urls has ${unlisted.join(',')} but missing from ` +
      `--initial-cluster=${expected}`
    )
  }
  return `failed to resolve ${shown} to match --initial-cluster=${expected} (${difference})`
}

/** Whether two members, or one of them twice, name the same URL. */
export function hasDuplicateUrl(members: UrlsByName): boolean {
  const texts = [...members.values()].flatMap(urlTexts)
  return new Set(texts).size < texts.length
}

/**
 * The bootstrap checks that need only the configuration, in etcd's order. For a new cluster: this
 * member is listed with its advertised URLs (host names are resolved if the strings differ), and no
 * URL is duplicated. For a joining member: only the name and duplicates. Must not be called if the
 * member already has data.
 */
export async function checkInitialCluster(
  config: FirstStart,
  resolveHost: ResolveHost,
): Promise<InitialClusterCheck> {
  const { members, problem } = config.initialCluster
  const refuse = (error: string): InitialClusterCheck => ({ kind: 'refused', error })
  if (problem !== undefined) return refuse(`error setting up initial cluster: ${problem}`)
  const own = members.get(config.name)
  if (own === undefined) {
    return refuse(
      `couldn't find local name ${goQuote(config.name)} in the initial cluster configuration`,
    )
  }
  if (config.initialClusterState === 'new') {
    const mismatch = await advertiseMismatch(config, own, resolveHost)
    if (mismatch !== undefined) return refuse(mismatch)
  }
  if (hasDuplicateUrl(members)) {
    return refuse(`initial cluster ${formatUrlsByName(members)} has duplicate url`)
  }
  return { kind: 'checked', members }
}
