/** Replays the Raft log of etcd 3.4 into our state machines, for golden and live comparisons. */
import { clusterId } from '../../../src/base/ids.js'
import { parseAttributes } from '../../../src/core/membership/cluster-member.js'
import { parseVersion } from '../../../src/core/membership/cluster-version.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { applyV2Request } from '../../../src/core/v2store/apply-request.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { ConfChange, type Entry } from '../../../src/wire/raftpb.js'
import { V2Request } from '../../../src/wire/v2-request.js'

const MILLI = 1_000_000n

export interface Replayed {
  readonly store: V2Store
  readonly membership: Membership
}

/** The clock is derived from the entries: expiration and sync times, minus the requested TTLs. */
export function replay(entries: readonly Entry[], ttlSeconds: readonly number[]): Replayed {
  const store = new V2Store()
  const membership = new Membership({ clusterId: clusterId(0n) })
  const ttls = [...ttlSeconds]
  let nowMs = 0
  for (const entry of entries) {
    if (entry.data.length === 0) continue
    if (entry.type === 'EntryConfChange') {
      const verdict = membership.validate(ConfChange.decode(entry.data))
      if (verdict.kind !== 'valid') throw new Error(verdict.kind)
      membership.apply(verdict.change, { tree: store })
      continue
    }
    const request = V2Request.decode(entry.data)
    if (request.Expiration !== 0n) {
      const ttl = ttls.shift()
      if (ttl === undefined) throw new Error('more TTLs in the log than were asked for')
      nowMs = Number(request.Expiration / MILLI) - ttl * 1000 + 1
    }
    if (request.Method === 'SYNC') nowMs = Number(request.Time / MILLI) + 1
    const result = applyV2Request(store, request, nowMs)
    if (result.kind === 'member-attributes') {
      const attributes = parseAttributes(result.attributes)
      if (attributes === undefined) throw new Error(result.attributes)
      membership.setAttributes(result.memberId, attributes, { tree: store })
    } else if (result.kind === 'cluster-version') {
      const version = parseVersion(result.version)
      if (version === undefined) throw new Error(result.version)
      membership.setVersion(version, { tree: store })
    }
  }
  return { store, membership }
}

/**
 * Most reads are counted but not in the Raft log, so this makes as many as `expected` has in
 * excess.
 */
export function makeReads(store: V2Store, expected: string): void {
  const counted = JSON.parse(expected).Stats
  const own = JSON.parse(savedText(store)).Stats
  const read = (path: string) =>
    store.get({ path, nowMs: 0, isRecursive: false, isSorted: false }).kind
  for (let at = 0; at < counted.getsFail - own.getsFail; at++) read('/2/missing')
  for (let at = 0; at < counted.getsSuccess - own.getsSuccess; at++) read('/')
}

export const savedText = (store: V2Store): string => new TextDecoder().decode(store.saveNoCopy())

/** The first difference between two long strings, with context; `undefined` if they are equal. */
export function firstDifference(ours: string, theirs: string): string | undefined {
  if (ours === theirs) return undefined
  let at = 0
  while (ours.charAt(at) === theirs.charAt(at)) at++
  const around = (text: string): string => text.slice(Math.max(0, at - 120), at + 120)
  return `at ${at}\nours:   ${around(ours)}\ntheirs: ${around(theirs)}`
}
