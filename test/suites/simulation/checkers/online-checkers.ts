import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import { AtMostOnce } from './at-most-once.js'
import { CatchUp } from './catch-up.js'
import type { Checker } from './checker.js'
import type { CommitHistory } from './commit-history.js'
import { Compactions } from './compaction.js'
import { Durability } from './durability.js'
import { Election } from './election.js'
import { EntriesFromWal } from './entries-from-wal.js'
import { EqualState } from './equal-state.js'
import { HardStates } from './hard-state.js'
import { LeaseEnds } from './lease-end.js'
import { LogMatching } from './log-matching.js'
import { MemberProgress } from './member-progress.js'
import type { MembershipChanges } from './membership-changes.js'
import { QueueBounds } from './queue-bounds.js'
import { ReadIndexes } from './read-index.js'
import { RestoredHistory } from './restored-history.js'
import { Revisions } from './revisions.js'
import { SnapshotBodies } from './snapshot-bodies.js'

/** Checkers that run during the simulation, in the order in which they get each event. */
export function onlineCheckers(
  world: World,
  commits: CommitHistory,
  membership: MembershipChanges,
  nodes: () => readonly SimulatedNode[],
): readonly Checker[] {
  return [
    new Election(world),
    new HardStates(world),
    new LogMatching(world),
    // The configurations must be known before a commit is checked against them.
    membership,
    new Durability(world, nodes, membership),
    new ReadIndexes(world, commits),
    commits,
    new MemberProgress(world),
    new EqualState(world),
    new Revisions(world, commits),
    new Compactions(world, commits),
    new RestoredHistory(world, commits.model),
    new LeaseEnds(world, commits),
    new SnapshotBodies(world),
    new AtMostOnce(world),
    new CatchUp(world),
    new EntriesFromWal(world, commits),
    new QueueBounds(world),
  ]
}
