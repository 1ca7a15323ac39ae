import { NO_MEMBER } from '../../../../src/base/ids.js'
import type { SimulationOptions } from '../options.js'
import { SimulatedDisk } from '../world/disk.js'
import type { KnownBug } from './known-bug.js'
import { changingSave, POWER, replaced, sendingEarly, shaped } from './tools.js'
import { cutAtDamage, damageMiddle, mendChecksums } from './unsound-reader.js'

const asOne = (options: SimulationOptions): SimulationOptions => ({
  ...shaped(POWER)(options),
  memberCount: 1,
})

/** A machine's WAL directory. */
const WAL = '/data/member/wal'

/** Power fails while many writes are in flight. */
const onSlowDisks = (options: SimulationOptions): SimulationOptions => ({
  ...shaped({ 'power-loss': 10 }, { put: 20, 'put-large': 30 })(options),
  clientCount: 8,
  faultMeanMs: 1500,
  disk: { latencyMeanUs: 20_000, stallPerMille: 10 },
})

/** Bugs in what is acknowledged and persisted around the WAL. */
export const DURABILITY_BUGS: readonly KnownBug[] = [
  {
    name: 'entries acknowledged before they are durable',
    foundBy: ['durable-first'],
    shape: shaped(POWER),
    create: () =>
      changingSave((log, write, done) => {
        log.save(write, () => undefined)
        done(undefined)
      }),
  },
  {
    name: 'entries written without a sync',
    foundBy: ['durable-first'],
    shape: shaped(POWER),
    create: () => changingSave((log, write, done) => log.save({ ...write, mustSync: false }, done)),
  },
  {
    name: 'appends are acknowledged before the write',
    foundBy: ['durable-first'],
    shape: shaped(POWER),
    create: () =>
      sendingEarly(({ type, to }, { memberId }) => type === 'MsgAppResp' && to !== memberId),
  },
  {
    name: 'the term is lost in a restart',
    foundBy: ['durable-first', 'hard-state', 'one-vote', 'one-leader'],
    shape: shaped({ 'power-loss-all': 5, crash: 3, 'isolate-leader': 3 }),
    create: () =>
      changingSave((log, write, done) => log.save({ ...write, hardState: undefined }, done)),
  },
  {
    name: 'a vote is sent before it is durable',
    foundBy: ['durable-first', 'one-vote', 'one-leader'],
    shape: shaped({ ...POWER, 'isolate-leader': 4 }),
    create: () =>
      sendingEarly(({ type, to }, { memberId }) => type === 'MsgVoteResp' && to !== memberId),
  },
  {
    name: 'a vote is lost in a restart',
    foundBy: ['durable-first', 'one-vote', 'one-leader'],
    shape: shaped({ ...POWER, 'isolate-leader': 4 }),
    create: () =>
      changingSave((log, write, done) => {
        const { hardState } = write
        const forgetful = hardState && { ...hardState, vote: NO_MEMBER }
        log.save({ ...write, hardState: forgetful }, done)
      }),
  },
  {
    name: 'a single member acknowledges a write before it is durable',
    foundBy: ['durable-first', 'durability', 'replay-check', 'no-crash'],
    shape: asOne,
    create: () =>
      changingSave((log, write, done) => {
        log.save(write, () => undefined)
        done(undefined)
      }),
  },
  {
    // Beyond Raft's fault model: one lying disk of three may lose acknowledged writes. This must be
    // detected.
    name: 'one disk of three reports unsynced writes as durable',
    foundBy: ['durable-first', 'leader-completeness', 'commit-history', 'log-matching'],
    shape: shaped(POWER),
    create: () => ({
      member: ({ place, disk }) => {
        if (place !== 1 || Object.hasOwn(disk, 'open')) return
        const open = disk.open.bind(disk)
        disk.open = (path, options) => open(path, { ...options, isDurable: false })
      },
    }),
  },
  {
    name: 'a torn WAL tail is accepted as intact',
    foundBy: ['durable-first', 'no-crash', 'commit-history', 'log-matching'],
    // A single member needs no election, so more power failures interrupt a write.
    shape: (options) => ({
      ...onSlowDisks(options),
      memberCount: 1,
      watcherCount: 0,
      safetySeconds: 60,
      faultMeanMs: 700,
      disk: { latencyMeanUs: 50_000, stallPerMille: 0 },
      member: { ...options.member, walSegmentBytes: 131_072, snapshotCount: 10_000 },
    }),
    install: () =>
      replaced(SimulatedDisk.prototype, 'readInto', (readInto) => {
        return function (this: SimulatedDisk, path, offset, target): number {
          const count = readInto.call(this, path, offset, target)
          if (path.endsWith('.wal'))
            target.set(mendChecksums(this.read(path)).subarray(offset, offset + count))
          return count
        }
      }),
  },
  {
    name: 'a WAL with corruption in the middle is truncated there',
    foundBy: ['durable-first', 'no-crash'],
    shape: shaped({ 'power-loss': 8 }, { put: 30 }, { walSegmentBytes: 131_072 }),
    create: () => ({
      member: ({ place, disk }) => {
        if (place !== 1 || Object.hasOwn(disk, 'read')) return
        const [read, powerLoss] = [disk.read.bind(disk), disk.powerLoss.bind(disk)]
        let isDamaged = false
        disk.read = (path) => (path.endsWith('.wal') ? cutAtDamage(read(path)) : read(path))
        // The fault that exposes the bug: one bit on the disk flips while the power is off.
        disk.powerLoss = () => {
          const last = disk.durableNames(WAL).at(-1)
          const medium = last === undefined ? undefined : disk.durableBytes(`${WAL}/${last}`)
          if (!isDamaged && medium !== undefined) isDamaged = damageMiddle(medium)
          powerLoss()
        }
      },
    }),
  },
]
