/**
 * Features that a setting can request, and what happens if this version lacks one. A flag or gate
 * names its `feature`; help, docs and startup checks read this table. To mark a feature as
 * implemented, delete its line in `shortfalls`.
 */
const features = [
  'bbolt-free-list',
  'dns-discovery',
  'grpc-address',
  'grpc-gateway',
  'memory-lock',
  'socket-reuse-port',
  'transaction-buffer-copy',
  'v2-discovery',
  'v2-over-v3',
  'v3-discovery',
] as const

/** Name of a feature that a setting can ask for. */
export type Feature = (typeof features)[number]

/**
 * Why a feature is unsupported, and the effect of requesting it:
 * - `warns` if ignoring it changes no response and no stored data. One warning lists all such
 *   settings.
 * - `refuses` if clients or data would get something other than what the operator configured.
 */
export interface Limitation {
  readonly effect: 'warns' | 'refuses'
  readonly why: string
}

const warns = (why: string): Limitation => ({ effect: 'warns', why })
const refuses = (why: string): Limitation => ({ effect: 'refuses', why })
const notYet = (what: string): string => `${what} is not available in this version`

/** A feature without an entry is available. */
const shortfalls: Partial<Readonly<Record<Feature, Limitation>>> = {
  'bbolt-free-list': warns('the backend is LevelDB, which has no free list'),
  'grpc-address': refuses(
    'a separate gRPC address is not available; gRPC is served on --listen-client-urls',
  ),
  'memory-lock': warns('Node.js cannot lock memory'),
  'socket-reuse-port': warns('it needs Node.js 22.12 or later on Linux'),
  'transaction-buffer-copy': warns('reads in a write transaction never copy the buffer'),
  'v2-over-v3': refuses(notYet('the v2 API over the v3 store')),
}

/** Why this feature is unsupported, or undefined if it is supported. */
export function limitationOf(feature: Feature | undefined): Limitation | undefined {
  return feature === undefined ? undefined : shortfalls[feature]
}
