/** Connects a self-repair to the other members. */
import { join } from 'node:path'
import { invariant } from '../../base/invariant.js'
import { type FetchOutcome, WalOnlyMember } from '../../member/repair/wal-only-member.js'
import type { PeerTransport } from '../../net/peer/peer-transport.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { LevelEngines } from '../../platform/leveldb/level-engines.js'
import { LocalHistoryId } from '../bootstrap/local-history-id.js'
import { databaseStage } from '../datadir/receive-etcd-snapshot.js'
import type { ClusterPorts } from '../recovery/apply-self-repair.js'
import { memberSettingsOf } from './member-settings.js'
import { beginJoining, closeWal, createTransport, type StartupContext } from './phases.js'

/** A shutdown or a failure of the server rejects the steps. */
export function clusterPorts(context: StartupContext, engines: LevelEngines): ClusterPorts {
  const { clock, config, log, startup } = context
  const { dataDir } = config
  return {
    fetchBackend: async (start, membership, goal) => {
      let member: WalOnlyMember<PeerTransport> | undefined
      const run = (onOutcome: (outcome: FetchOutcome) => void): void => {
        const history = new LocalHistoryId({ disk: nodeDisk, dataDir, start, clock, log })
        member = new WalOnlyMember({
          start,
          membership,
          goal,
          onOutcome,
          settings: memberSettingsOf(config, context.memory),
          ports: {
            ...context,
            engines,
            scheduler: context.timers,
            snapshotFiles: context.snapshots,
            stageDatabase: databaseStage(engines, join(dataDir, 'member', 'snap')),
            createNetwork: (events) => createTransport(context, start, { events, history }),
          },
        })
        context.serveRaftOnly(member.network)
      }
      try {
        return await startup.run(() => new Promise(run))
      } finally {
        member?.stop()
        context.serveRaftOnly(undefined)
        await closeWal(start.wal)
        member?.network.stop()
      }
    },
    awaitReplaceable: async (membership, wait) => {
      invariant(config.join !== undefined, 'only a member with --join replaces itself')
      const joining = await beginJoining(context, { ...context, join: config.join, disk: nodeDisk })
      return startup.run(() => joining.awaitReplaceable(membership, wait))
    },
  }
}
