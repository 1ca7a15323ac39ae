/**
 * What settings can ask for and this version does not do: the reason, and what a start makes of it.
 * A flag or gate names its feature (`feature`); help, docs and the checks of a start read it here.
 * A feature that is built loses its line in `shortfalls`; nothing else needs a change.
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
 * Why a feature cannot be had. A setting that asks for it
 * - `warns` where going on without it changes no answer and no stored byte: one warning names all;
 * - `refuses` where clients or data would meet something other than what the operator asked for.
 */
export interface Shortfall {
  readonly effect: 'warns' | 'refuses'
  readonly why: string
}

const warns = (why: string): Shortfall => ({ effect: 'warns', why })
const refuses = (why: string): Shortfall => ({ effect: 'refuses', why })
const notYet = (what: string): string => `${what} is not available in this version`

/** A feature without an entry is available. */
const shortfalls: Partial<Readonly<Record<Feature, Shortfall>>> = {
  'bbolt-free-list': warns('the backend is LevelDB, which has no free list'),
  'grpc-address': refuses(
    'a separate gRPC address is not available; gRPC is served on --listen-client-urls',
  ),
  'memory-lock': warns('Node.js cannot lock memory'),
  'socket-reuse-port': warns('it needs Node.js 22.12 or later'),
  'transaction-buffer-copy': warns('reads in a write transaction never copy the buffer'),
  'v2-over-v3': refuses(notYet('the v2 API over the v3 store')),
}

/** Why this feature cannot be had, or `undefined` when it is there. */
export function shortfallOf(feature: Feature | undefined): Shortfall | undefined {
  return feature === undefined ? undefined : shortfalls[feature]
}
