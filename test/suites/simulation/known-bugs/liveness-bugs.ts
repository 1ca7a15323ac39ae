import type { LogIndex } from '../../../../src/base/ids.js'
import { ProgressTracker } from '../../../../src/core/raft/tracker/progress-tracker.js'
import { LeaderHandover } from '../../../../src/member/health/leader-handover.js'
import type { KeyValueEngine } from '../../../../src/ports/key-value-engine.js'
import { RECEIVING } from '../../../../src/store/backend/engine-names.js'
import { SimulatedEngines } from '../world/engine.js'
import type { KnownBug } from './known-bug.js'
import { replaced, shaped } from './tools.js'

/** Only a complete snapshot is synced. */
function staysOpenUnlessSynced(engine: KeyValueEngine): void {
  const [batch, close] = [engine.batch.bind(engine), engine.close.bind(engine)]
  let isSynced = false
  engine.batch = () => {
    const made = batch()
    const { write } = made
    made.write = (options, done) => {
      isSynced ||= options.sync
      write(options, done)
    }
    return made
  }
  engine.close = (done) => (isSynced ? close(done) : done(undefined))
}

/** Bugs that violate liveness but not safety. */
export const LIVENESS_BUGS: readonly KnownBug[] = [
  {
    name: 'an entry is committed only when every voter has it',
    foundBy: ['availability', 'liveness'],
    shape: shaped({ crash: 2 }),
    install: () =>
      replaced(ProgressTracker.prototype, 'committedIndex', () => {
        return function (this: ProgressTracker): LogIndex {
          const voters = this.voterIds()
          const reached = voters.map((id) => this.progress.get(id)?.match ?? 0)
          return Math.min(...reached) as LogIndex
        }
      }),
  },
  {
    name: 'a leader without a quorum does not step down',
    foundBy: ['availability', 'liveness'],
    // A member that receives nothing learns of no other leader, while its followers still get its heartbeats.
    shape: (options) => ({
      ...shaped({ 'one-way-partition': 8 }, {}, { preVote: true })(options),
      outsideStates: ['deaf'],
    }),
    install: () => replaced(ProgressTracker.prototype, 'isQuorumActive', () => () => true),
  },
  {
    name: 'a leader with a stalled disk keeps its leadership',
    foundBy: ['availability', 'liveness'],
    shape: (options) => ({
      ...shaped({})(options),
      safetySeconds: 3,
      outsideStates: ['stalled-disk'],
    }),
    install: () => replaced(LeaderHandover.prototype, 'tick', () => () => undefined),
  },
  {
    name: 'a truncated snapshot transfer stays open',
    foundBy: ['liveness', 'leak'],
    shape: (options) => ({
      ...shaped(
        { partition: 5, 'isolate-leader': 4 },
        { put: 30 },
        { snapshotCount: 10, catchUpEntries: 1, cutSlackEntries: 5 },
      )(options),
      network: { ...options.network, tornSnapshotPerMille: 500 },
    }),
    install: () =>
      replaced(SimulatedEngines.prototype, 'open', (open) => {
        return function (this: SimulatedEngines, name, done): void {
          open.call(this, name, (failure, engine) => {
            if (engine !== undefined && name === RECEIVING) staysOpenUnlessSynced(engine)
            done(failure, engine)
          })
        }
      }),
  },
  {
    name: 'a snapshot that did not arrive is never sent again',
    foundBy: ['liveness'],
    shape: (options) => ({
      ...shaped(
        { partition: 4, 'isolate-leader': 6 },
        { put: 30 },
        { snapshotCount: 3, catchUpEntries: 1, cutSlackEntries: 1 },
      )(options),
      network: { ...options.network, tornSnapshotPerMille: 500 },
    }),
    create: () => ({
      node: (_place, node) => {
        const report = node.reportSnapshot.bind(node)
        node.reportSnapshot = (id, outcome) => {
          if (outcome === 'finish') report(id, outcome)
        }
        return node
      },
    }),
  },
]
