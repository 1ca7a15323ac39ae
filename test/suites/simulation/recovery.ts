/** Runs the server's startup recovery on a simulated machine. */
import type { CompositionSettings } from '../../../src/member/compose/member-composition.js'
import type { StartPoint } from '../../../src/member/compose/start-point.js'
import type { Scheduler } from '../../../src/ports/clock.js'
import type { WalLocation } from '../../../src/server/bootstrap/find-start.js'
import type { ClusterPorts } from '../../../src/server/recovery/apply-self-repair.js'
import type { LateDamage } from '../../../src/server/recovery/findings.js'
import { type BeforeApply, recover } from '../../../src/server/recovery/recover.js'
import type { PlanSettings, Repair } from '../../../src/server/recovery/repairs.js'
import type { SimulatedNode } from './node.js'
import { SimulatedPasswords } from './world/passwords.js'

const PATHS = { dataDir: '/data', walDir: '/data/member/wal' }
export const DEFAULT_FLAGS: PlanSettings = {
  ...PATHS,
  enableV2: true,
  forceNewCluster: false,
  bootstraps: false,
}

/** A crash or a power loss never needs these repairs, which would hide a durability bug. */
const isForDamage = (repair: Repair): boolean =>
  repair.kind === 'roll-forward' || (repair.kind === 'snapshot-backend' && repair.keepsV2)

export function recoverNode(
  node: SimulatedNode,
  parts: WalLocation &
    Readonly<{ settings: CompositionSettings; scheduler: Scheduler; cluster: ClusterPorts }>,
  flags: PlanSettings,
  damage: LateDamage | undefined,
): Promise<StartPoint | undefined> {
  const { clock, engines, incarnation } = node
  const { settings, scheduler } = parts
  const passwords = new SimulatedPasswords(`${node.place}`, scheduler.later)
  const assertRunning = (): void => {
    if (incarnation !== node.incarnation) throw new Error('the process has exited')
  }
  const ports: Parameters<typeof recover>[0] = {
    ...parts,
    ...PATHS,
    walOptions: {
      ...parts.walOptions,
      // The promises of a killed process can still settle. They must not open and lock its WAL.
      get disk() {
        assertRunning()
        return parts.walOptions.disk
      },
    },
    backends: engines.directories(),
    engines: engines.ofProcess(),
    replay: { settings, scheduler, clock, passwords, hashSeed: { low: 1, high: 2 } },
  }
  const beforeApply: BeforeApply = (_, repairs) => {
    assertRunning()
    const unexpected = node.isDamaged || node.isStoreDamaged ? undefined : repairs.find(isForDamage)
    if (unexpected !== undefined)
      throw new Error(`an intact disk needs the repair ${unexpected.kind}`)
  }
  return recover(ports, flags, { beforeApply, damage })
}
