import { latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import type { Applied } from '../../../../src/core/apply/state-machine.js'
import type { V3AuthState } from '../../../../src/core/auth/v3-auth-state.js'
import type { StoreEvent } from '../../../../src/core/mvcc/store-event.js'
import type { V3Request } from '../../../../src/wire/raft-envelope.js'
import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Checker } from './checker.js'

/** A summary of a member's state. */
interface Outline {
  readonly revision: number
  readonly keys: number
  readonly compacted: number
  readonly leases: number
  readonly leasedKeys: number
  /** Users, roles and permissions, without passwords: each member may have hashed those itself. */
  readonly auth: string
}

const isEqual = (a: Outline, b: Outline): boolean =>
  a.revision === b.revision &&
  a.keys === b.keys &&
  a.compacted === b.compacted &&
  a.leases === b.leases &&
  a.leasedKeys === b.leasedKeys &&
  a.auth === b.auth

const describe = ({ revision, keys, compacted, leases, leasedKeys, auth }: Outline): string =>
  `${revision}/${keys}/${compacted}/${leases}/${leasedKeys}/${auth}`

function describeAuth(auth: V3AuthState): string {
  const users = auth.userNames().map((name) => `${name}:${auth.rolesOf(name)}`)
  const roles = auth.roleNames().map((name) => {
    const held = auth.permissionsOf(name) ?? []
    const shown = held.map(
      ({ permType, key, rangeEnd }) =>
        `${permType} ${latin1FromBytes(key)}-${latin1FromBytes(rangeEnd)}`,
    )
    return `${name}:${shown}`
  })
  return [auth.isEnabled, auth.revision, ...users, ...roles].join(' ')
}

/**
 * Members that applied the same entries have the same state: each request had the same outcome on
 * all of them, and their stores have the same summary at each applied index. HashKV compares their
 * full contents, periodically and at the end (`compareHashes`).
 */
export class EqualState implements Checker {
  readonly #world: World
  /** The outcome of a request on the first member that applied it, by request id. */
  readonly #outcomes = new Map<bigint, number>()
  /** The summary of the first member that was seen at each applied index. */
  readonly #outlines = new Map<number, Outline>()
  readonly #seen = new Map<SimulatedNode, number>()

  /** The cached text of each auth state, and the version that it describes. */
  readonly #texts = new WeakMap<V3AuthState, { readonly at: string; readonly text: string }>()

  constructor(world: World) {
    this.#world = world
  }

  #authOf(auth: V3AuthState): string {
    const at = `${auth.revision} ${auth.isEnabled}`
    const known = this.#texts.get(auth)
    if (known?.at === at) return known.text
    const text = describeAuth(auth)
    this.#texts.set(auth, { at, text })
    return text
  }

  onApplied(place: SimulatedNode, { id, operation }: V3Request, applied: Applied): void {
    // Each member checks its own quota; the alarm then stops all of them.
    if (applied.outcome.kind === 'failed' && applied.outcome.code === 'NO_SPACE') return
    const digest = digestOf(applied)
    const known = this.#outcomes.get(id)
    if (known === undefined) this.#outcomes.set(id, digest)
    else if (known !== digest)
      this.#world.fail(
        'equal-state',
        `request ${id} (${operation}) had a different result on member ${place.place} than on the others`,
      )
  }

  afterEvent(place: SimulatedNode): void {
    const { member } = place
    if (member === undefined || !member.isServing) return
    // The counts include a part of the next entry.
    if (member.store.openChanges !== undefined) return
    const { appliedIndex } = member
    if (this.#seen.get(place) === appliedIndex) return
    this.#seen.set(place, appliedIndex)
    // After a restart the backend may be ahead of the replayed entries.
    if (member.backend.consistentIndex > appliedIndex) return
    const { store, currentRevision } = member
    const { lessor } = member.state
    const outline: Outline = {
      revision: currentRevision,
      keys: store.liveKeyCount,
      compacted: store.compactedRevision,
      leases: lessor.size,
      leasedKeys: lessor.attachedKeyCount,
      auth: this.#authOf(member.auth),
    }
    const known = this.#outlines.get(appliedIndex)
    if (known === undefined) this.#outlines.set(appliedIndex, outline)
    else if (!isEqual(known, outline))
      this.#world.fail(
        'equal-state',
        `member ${place.place} at ${appliedIndex} is ${describe(outline)}, another was ${describe(known)}`,
      )
  }
}

function digestOf({ outcome, events }: Applied): number {
  let digest = outcome.kind === 'applied' ? outcome.revision : -text(outcome.code)
  for (const event of events) digest = (Math.imul(digest, 31) + digestOfEvent(event)) | 0
  return digest
}

function digestOfEvent({ type, key, modRevision, sub, kv }: StoreEvent): number {
  return (
    text(key) ^
    (type === 'PUT' ? 0x5555 : 0) ^
    (modRevision << 8) ^
    sub ^
    Math.imul(kv.length, 0x01000193)
  )
}

function text(value: string): number {
  let digest = 0
  for (let at = 0; at < value.length; at++) digest = (digest * 31 + value.charCodeAt(at)) | 0
  return digest
}
