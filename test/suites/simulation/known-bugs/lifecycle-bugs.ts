import { clusterId } from '../../../../src/base/ids.js'
import { Membership } from '../../../../src/core/membership/membership.js'
import { JOINER_STATUS_TEXT } from '../../../../src/join/bootstrap-status.js'
import type { LifecycleOptions } from '../lifecycle/lifecycle-options.js'
import type { StartupSteps } from '../lifecycle/startup-steps.js'
import type { SimulationOptions } from '../options.js'
import type { KnownBug } from './known-bug.js'
import { replaced } from './tools.js'

/** A lifecycle run of three machines with these events, and hardly any main run. */
const withEvents =
  (events: LifecycleOptions['events']) =>
  (options: SimulationOptions): SimulationOptions => ({
    ...options,
    memberCount: 1,
    safetySeconds: 1,
    lifecycle: { machineCount: 3, initialCount: 1, seconds: 60, eventMeanMs: 5000, events },
    thresholds: { 'wal/purge-interval-ms': 500 },
    member: { ...options.member, snapshotCount: 10, walSegmentBytes: 4096, walFilesMax: 1 },
  })

const changingStartup =
  (change: (steps: StartupSteps) => Partial<StartupSteps>): NonNullable<KnownBug['create']> =>
  () => ({ startup: (steps) => ({ ...steps, ...change(steps) }) })

/** Wrong decisions of a start. Release 0.8.1 made all of them. */
export const LIFECYCLE_BUGS: readonly KnownBug[] = [
  {
    name: 'an initial member bootstraps although its peers are only unreachable',
    foundBy: ['second-bootstrap'],
    shape: withEvents({ 'initial-members-wiped': 1 }),
    create: changingStartup(({ createJoining }) => ({
      createJoining: (start, ports) =>
        createJoining(
          { ...start, peerCallers: () => [] },
          {
            ...ports,
            fetchStatus: async (...request) =>
              (await ports.fetchStatus(...request)) ?? JOINER_STATUS_TEXT,
          },
        ),
    })),
  },
  {
    name: 'a second bootstrap has the cluster id of the first',
    foundBy: ['one-cluster-per-id'],
    shape: withEvents({ 'initial-members-wiped': 1 }),
    create: changingStartup(({ createJoining }) => ({
      createJoining: (start, ports) =>
        createJoining(start, { ...ports, drawClusterId: () => clusterId(1n) }),
    })),
  },
  {
    name: '--force-new-cluster accepts a removed member',
    foundBy: ['no-crash'],
    shape: withEvents({ 'member-removed': 2, 'cluster-forced': 1 }),
    create: changingStartup(({ findStart }) => ({
      assertStateCanRun: () => undefined,
      findStart: (...given) => {
        const undo = replaced(Membership.prototype, 'isRemoved', () => () => false)
        try {
          // The decision is made before the first await.
          return findStart(...given)
        } finally {
          undo()
        }
      },
    })),
  },
  {
    name: 'a member does not start without its snapshot files',
    foundBy: ['no-crash'],
    shape: withEvents({ 'snapshot-files-lost': 1 }),
    create: changingStartup(({ planSettingsOf }) => ({
      planSettingsOf: (config) =>
        planSettingsOf({ ...config, enableV2: true, autoRepair: false }, 0),
    })),
  },
]
