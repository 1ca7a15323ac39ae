import { leaseId } from '../../../../src/base/ids.js'
import type { Applied } from '../../../../src/core/apply/state-machine.js'
import type { V3Request } from '../../../../src/wire/raft-envelope.js'
import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Checker } from './checker.js'
import type { CommitHistory } from './commit-history.js'

/**
 * A lease ends at the same revision on all members: the entry that revokes it removes the lease,
 * its key attachments, and the keys.
 */
export class LeaseEnds implements Checker {
  readonly #world: World
  readonly #commits: CommitHistory

  constructor(world: World, commits: CommitHistory) {
    this.#world = world
    this.#commits = commits
  }

  onApplied(place: SimulatedNode, request: V3Request, { outcome, events: made }: Applied): void {
    if (request.operation !== 'leaseRevoke' || outcome.kind !== 'applied') return
    const { member } = place
    if (member === undefined) return
    const id = leaseId(request.request.ID)
    const { lessor } = member.state
    if (lessor.has(id) || [...lessor.keysOf(id)].length > 0)
      this.#fail(place, `lease ${id} still exists after the revocation`)
    const events = [...made]
    const { model } = this.#commits
    const wanted = events.length === 0 ? [] : (model.events.get(outcome.revision) ?? [])
    for (const { key } of wanted) {
      const isGone = events.some((event) => event.key === key && event.type === 'DELETE')
      if (!isGone) this.#fail(place, `key ${key} of lease ${id} still exists after the revocation`)
    }
    for (const { key, type } of events) {
      if (type !== 'DELETE') this.#fail(place, `the revocation of lease ${id} put ${key}`)
    }
  }

  #fail(place: SimulatedNode, message: string): void {
    this.#world.fail('lease-end', `member ${place.place}: ${message}`)
  }
}
