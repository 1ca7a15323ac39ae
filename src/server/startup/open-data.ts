/**
 * Recovers the data directory, or creates a new member in it, and opens the WAL and the backend.
 */

import { ZERO_INDEX } from '../../base/ids.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { PasswordThreads } from '../../platform/passwords/password-threads.js'
import { monotonicMs, sleep } from '../../platform/timers.js'
import { assertNotRemoved } from '../bootstrap/force-new-cluster.js'
import { assertNoRunningQuorum } from '../bootstrap/forced-takeover.js'
import {
  directoryOwnerProblem,
  type StoredIdentity,
  storedIdentity,
} from '../bootstrap/member-identity.js'
import { exportRepairs } from '../metrics/repair-metrics.js'
import { openBackend, type RecoveryPorts } from '../recovery/apply.js'
import { backendDirectories } from '../recovery/inspect-backend.js'
import { knownMembership } from '../recovery/known-members.js'
import { lateCorruption } from '../recovery/late-corruption.js'
import { type BeforeApply, planSettingsOf, recover } from '../recovery/recover.js'
import { clusterPorts } from './cluster-ports.js'
import { memberSettingsOf } from './member-settings.js'
import {
  callOptions,
  closeWal,
  decideStart,
  hashSeedOf,
  type OpenedBackend,
  prepareBackend,
  type StartupContext,
  walOptionsOf,
} from './phases.js'
import { createDirectories } from './prepare-directories.js'
import { StartLock } from './start-lock.js'
import { waitForSpace } from './wait-for-space.js'

interface OpenedData {
  readonly start: StartPoint
  readonly store: OpenedBackend
  readonly identity: StoredIdentity
}

/** Nothing in `member/` changes unless the directory can start with the given flags. */
export async function openData(context: StartupContext): Promise<OpenedData> {
  const { clock, closers, config, log, snapshots } = context
  const engines = prepareBackend(context)
  const location = { disk: nodeDisk, dataDir: config.dataDir, walDir: config.walDir }
  const passwords = new PasswordThreads({ cost: config.bcryptCost })
  const ports: RecoveryPorts = {
    ...location,
    backends: backendDirectories(location),
    engines,
    snapshots,
    walOptions: walOptionsOf(context),
    log,
    waitForSpace: () => context.startup.run(() => waitForSpace(location, context)),
    untilStop: (wait) => context.startup.run(wait),
    replay: {
      clock,
      passwords,
      scheduler: context.timers,
      hashSeed: hashSeedOf(context.entropy),
      settings: memberSettingsOf(config, context.memory),
    },
  }
  let identity: StoredIdentity | undefined
  const checkFlags: BeforeApply = async ({ wal, backend }) => {
    identity = undefined
    if (wal.kind !== 'intact') return
    if (config.forceNewCluster) assertNotRemoved(wal, config)
    const { members } =
      'position' in backend
        ? backend.position.membership
        : { members: knownMembership({ wal, backend }).members() }
    if (config.forceNewCluster) {
      // The backend of a copy may not list any member yet.
      const logged = knownMembership({ wal, backend }).members()
      await assertNoRunningQuorum(wal, logged, {
        config,
        calls: callOptions(context),
        peerCallers: context.peerCallers,
        monotonicMs,
        sleep: (ms) => context.startup.run(() => sleep(ms)),
      })
    }
    identity = storedIdentity({ id: wal.id, members }, config)
    const problem = await directoryOwnerProblem(identity, config, callOptions(context))
    if (problem !== undefined) throw new Error(problem)
  }
  const lock = new StartLock(location)
  try {
    lock.acquire()
    const cluster = clusterPorts(context, engines)
    const known = await recover({ ...ports, cluster }, planSettingsOf(config, clock.wallMs()), {
      beforeApply: checkFlags,
      damage: context.damage,
      onSelfRepair: () => {
        context.metrics.set('etcd_server_repair_in_progress', 1)
        context.onSelfRepair()
      },
    })
    exportRepairs(context.metrics, location, clock)
    if (known !== undefined) closers.add('WAL', () => closeWal(known.wal))
    createDirectories(context)
    if (known === undefined) lock.acquireForNewWal()
    const start = await decideStart(context, ports.walOptions, known)
    // Added after the WAL, so that it is closed before the WAL.
    closers.add('backend', () => engines.close())
    const engine = await openBackend(ports, start.snapshot?.metadata.index ?? ZERO_INDEX)
    return {
      start,
      store: { engines, engine },
      identity: identity ?? { id: start.id, members: [] },
    }
  } catch (error) {
    throw lateCorruption(error, config, identity) ?? error
  } finally {
    lock.release()
    await passwords.close()
  }
}
