import { ProposalAdmission } from '../../../../src/member/admission/proposal-admission.js'
import { WriteFences } from '../../../../src/member/admission/write-fences.js'
import { CatchUpRetention } from '../../../../src/member/snapshot/catch-up-retention.js'
import { AT_MOST_ONCE } from '../../../../src/net/peer/pipeline.js'
import type { SimulationOptions } from '../options.js'
import { NO_SOCKET_FAULTS, type SocketFaults } from '../transport/transport-options.js'
import type { KnownBug } from './known-bug.js'
import { replaced, shaped } from './tools.js'

/** The same run over the production transport, with only these faults of connections. */
const overSockets = (
  options: SimulationOptions,
  faults: Partial<SocketFaults>,
): SimulationOptions => ({
  ...options,
  safetySeconds: 10,
  transport: { sizes: {}, timings: {}, faults: { ...NO_SOCKET_FAULTS, ...faults } },
})

/** Bugs on the path from a client to the leader, and from the leader to a lagging follower. */
export const TRANSPORT_BUGS: readonly KnownBug[] = [
  {
    name: 'a forwarded write is resent after a connection reset',
    foundBy: ['applied-twice'],
    shape: (options) =>
      overSockets(shaped({}, { put: 30 })(options), {
        streamOutageMeanMs: 1000,
        requestResetPerMille: 100,
      }),
    install: () => {
      const types = AT_MOST_ONCE as Set<string>
      types.delete('MsgProp')
      return () => types.add('MsgProp')
    },
  },
  {
    name: 'a cancelled write stays in the proposal queue',
    foundBy: ['cancelled-write'],
    shape: (options) => ({
      ...shaped({})(options),
      safetySeconds: 5,
      cancelMeanMs: 100,
      world: {
        ...options.world,
        admission: { quantumBytes: 256, windowBytesMin: 100, windowBytesMax: 100 },
      },
    }),
    install: () =>
      replaced(ProposalAdmission.prototype, 'propose', (propose) => {
        return function (
          this: ProposalAdmission,
          ...[operation, encoded, done, caller, call, put]
        ) {
          const uncancellable = call && { ...call, isCancelled: false }
          propose.call(this, operation, encoded, done, caller, uncancellable, put)
        }
      }),
  },
  {
    name: 'a write overtakes a cancelled write that was forwarded',
    foundBy: ['cancelled-write'],
    shape: (options) => ({
      ...overSockets(shaped({})(options), { streamOutageMeanMs: 1000, lossPerMille: 10 }),
      cancelMeanMs: 100,
    }),
    install: () => replaced(WriteFences.prototype, 'fenceOf', () => () => undefined),
  },
  {
    name: 'the entries after a snapshot are dropped while it is sent',
    foundBy: ['catch-up'],
    shape: (options) =>
      overSockets(
        shaped(
          { crash: 2, 'isolate-leader': 2 },
          { put: 30 },
          { catchUpEntries: 1, cutSlackEntries: 1 },
        )(options),
        { windowBytes: 2048 },
      ),
    install: () => replaced(CatchUpRetention.prototype, 'add', () => () => undefined),
  },
]
