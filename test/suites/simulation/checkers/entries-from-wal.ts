import { crc32c } from '../../../../src/base/bytes/crc32c.js'
import type { Ready } from '../../../../src/core/raft/raw-node.js'
import { openEntry } from '../../../../src/wire/raft-envelope.js'
import type { Entry } from '../../../../src/wire/raftpb.js'
import { unwrapV2 } from '../../../../src/wire/wrapped-v2.js'
import type { SimulatedNode } from '../node.js'
import { LOWER_VERSION } from '../options.js'
import type { World } from '../world/world.js'
import type { Checker, Commit } from './checker.js'
import type { CommitHistory } from './commit-history.js'

/**
 * A leader sends from its WAL only what its log still means: no entry that was overwritten, none
 * from before a snapshot that it installed, and none from before a downgrade that it applied.
 */
export class EntriesFromWal implements Checker {
  readonly #world: World
  readonly #commits: CommitHistory
  /** The last snapshot that each process has received. */
  readonly #installed = new Map<SimulatedNode, Readonly<{ incarnation: number; index: number }>>()
  /** The indexes of the entries that lowered the cluster version, ascending. */
  readonly #downgrades: number[] = []

  constructor(world: World, commits: CommitHistory) {
    this.#world = world
    this.#commits = commits
  }

  onReady(place: SimulatedNode, { snapshot }: Ready): void {
    if (snapshot === undefined) return
    this.#installed.set(place, { incarnation: place.incarnation, index: snapshot.metadata.index })
  }

  onCommitted({ entry }: Commit): void {
    const opened = entry.type === 'EntryNormal' ? openEntry(entry.data) : undefined
    if (opened?.kind !== 'v3' || opened.operation !== 'clusterVersionSet') return
    if (opened.request.ver !== LOWER_VERSION) return
    this.#world.mark('version-lowered')
    this.#downgrades.push(entry.index)
  }

  onReadFromWal(leader: SimulatedNode, entries: readonly Entry[]): void {
    const installed = this.#installed.get(leader)
    const snapshotIndex = installed?.incarnation === leader.incarnation ? installed.index : 0
    const applied = leader.member?.appliedIndex ?? 0
    const downgradeIndex = this.#downgrades.findLast((index) => index <= applied) ?? 0
    for (const entry of entries) {
      const sent = `leader ${leader.place} sent entry ${entry.index} of term ${entry.term}`
      if (entry.index <= snapshotIndex)
        this.#world.fail('replaced-entry', `${sent}, although it installed ${snapshotIndex}`)
      else if (entry.index <= downgradeIndex)
        this.#world.fail('hidden-entry', `${sent}, although ${downgradeIndex} was a downgrade`)
      else if (entry.index <= applied && !this.#isCommitted(entry))
        this.#world.fail('overwritten-entry', `${sent}, although another one is committed`)
    }
  }

  #isCommitted(entry: Entry): boolean {
    const commit = this.#commits.committed[entry.index]
    const data = unwrapV2(entry.data)
    return commit?.entry.term === entry.term && commit.crc === crc32c(data, 0, data.length)
  }
}
