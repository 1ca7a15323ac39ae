/** All faults, by the names that `FAULT_NAMES` takes. */

import { FAKE_TIME } from '../arena.js'
import { corruptBackends } from './corruption.js'
import * as disk from './disk.js'
import type { Fault } from './fault.js'
import * as network from './network.js'
import * as partial from './partial.js'
import * as member from './process.js'
import * as snapshots from './snapshot.js'

export const FAULTS: Readonly<Record<string, Fault>> = {
  kill: member.kill,
  'kill-all': member.killAll,
  'kill-during-compaction': member.killDuringCompaction,
  terminate: member.terminate,
  freeze: member.freeze,
  ...(FAKE_TIME === undefined ? {} : { clock: member.stepClock }),
  panic: member.panic,
  'panic-in-compaction': member.panicInCompaction,
  stall: member.stall,
  descriptors: member.exhaustDescriptors,
  partition: network.partition,
  'one-way-partition': network.oneWayPartition,
  'one-way-leader': partial.oneWayLeader,
  firewall: partial.firewallLeader,
  delay: network.delay,
  throttle: network.throttle,
  'reset-peers': network.resetPeers,
  'reset-clients': network.resetClients,
  'cancel-writes': network.cancelWrites,
  snapshot: snapshots.snapshot,
  'snapshot-during-reads': snapshots.snapshotDuringReads,
  'slow-snapshot': snapshots.slowSnapshot,
  'panic-in-snapshot': snapshots.panicInSnapshot,
  'kill-during-snapshot': snapshots.killDuringSnapshot,
  'disk-full': disk.fillDisk,
  'stalled-disk': partial.stallDisk,
  'slow-disk': partial.slowDisk,
  'corrupt-backend': corruptBackends,
  wipe: disk.wipe,
  reimport: disk.reimport,
  copy: disk.copyWhileRunning,
}
