/** Restricts the keys that a discovery service forwards to those of a single token. */
import { escapePath, parseTarget } from '../net/http1/request/go-path.js'

/** The directory of the tokens in the backing cluster. */
export const REGISTRY = '/v2/keys/_etcd/registry'
const TOKEN = /^[a-f0-9]{32}$/
const CONFIG = '_config'
/** Path segments that would lead to other keys. */
const FORBIDDEN_SEGMENTS: readonly string[] = ['', '.', '..']

interface RegistryKey {
  /** The path of the request to the cluster, with the query. */
  readonly path: string
  /** The configuration of a token cannot be changed. */
  readonly isReadOnly: boolean
}

/**
 * Parses the key of a request: a token (`/TOKEN`), a member (`/TOKEN/ID`) or the size
 * (`/TOKEN/_config/size`); undefined for anything else. The path is decoded once, validated and
 * re-encoded, so that the cluster cannot interpret an escape differently.
 */
export function parseRegistryKey(url: string): RegistryKey | undefined {
  const target = parseTarget(url)
  if (target === undefined) return undefined
  const [root, token = '', ...names] = target.path.replace(/\/$/, '').split('/')
  if (root !== '' || !TOKEN.test(token)) return undefined
  const [name, below, ...more] = names
  const isReadOnly = name === CONFIG
  if (more.length > 0 || (below !== undefined && !(isReadOnly && below === 'size')))
    return undefined
  if (name !== undefined && FORBIDDEN_SEGMENTS.includes(name)) return undefined
  const query = target.query === '' ? '' : `?${target.query}`
  return { path: `${REGISTRY}${escapePath(`/${[token, ...names].join('/')}`)}${query}`, isReadOnly }
}
