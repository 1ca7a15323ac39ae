import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { withBuiltModules } from './test/support/built-modules.mjs'
import { testSeed } from './test/support/test-seed.mjs'

// Workers inherit the variable, so a commit made during a run does not change the seed.
process.env.TEST_SEED = String(testSeed())
process.stderr.write(`Randomized tests use TEST_SEED=${process.env.TEST_SEED}\n`)

// Without a region or credentials, the AWS SDK would ask the machine's instance metadata service.
process.env.AWS_EC2_METADATA_DISABLED = 'true'

/** More workers than cores, because unit tests spend about half of their time waiting for timers and the disk. */
const maxWorkers = availableParallelism() + 2

/**
 * If this variable names a file, each start of Node.js spends 0.15 s reading its CA certificates. The suites start thousands
 * of processes, and only those that install packages need the certificates.
 */
const withoutExtraRoots = { NODE_EXTRA_CA_CERTS: '' }

/**
 * Most code in a unit test runs only a few times. Node.js 20 would still optimize it, which costs a fifth of the CPU time of
 * `npm test`. Node.js 24 waits longer by default, and does not have these options.
 */
const optimiseLater = process.versions.node.startsWith('20.')
  ? ['--interrupt-budget=1000000', '--always-sparkplug']
  : []
// This process transforms the test files.
for (const option of optimiseLater) setFlagsFromString(option)

/** A simulated cluster runs for minutes in one thread and allocates heavily. These V8 options save a sixth of its time. */
const longComputations = [
  '--max-semi-space-size=32',
  '--min-semi-space-size=16',
  '--single-threaded-gc',
  '--max-inlined-bytecode-size-cumulative=300',
]

const node = {
  environment: 'node' as const,
  // These only detect a hang. The longest property tests take a minute on a busy machine.
  testTimeout: 180_000,
  hookTimeout: 120_000,
  env: withoutExtraRoots,
  // The default of one second is too short on a busy machine.
  expect: { poll: { timeout: 20_000 } },
  alias: [
    {
      find: /^fast-check$/,
      replacement: resolve(import.meta.dirname, 'test/support/fast-check.ts'),
    },
  ],
}
/** The crash suite has no retries: a member that does not recover in time is one of the faults that it looks for. */
const retryOnTimeout = { runner: resolve(import.meta.dirname, 'test/support/retry-on-timeout.ts') }
const otherSuites = [
  'test/suites/interop/**',
  'test/suites/simulation/**',
  'test/suites/crash/**',
  'test/suites/release/**',
  'test/suites/memory/**',
  'test/suites/packaging/**',
  'test/suites/browsers/**',
  'test/tidy.test.ts',
]

const ALONE = 'test/**/*.alone.test.ts'

/**
 * Tests that start whole members in their own process, or use sockets and data directories. They would take `npm test` past
 * two minutes. `!(…)` leaves the pure tests among them to `unit`.
 */
const INTEGRATION = [
  'test/backup/**/!(clock-steps|retention|timelines).test.ts',
  'test/cmd/etcdctl/doctor*.test.ts',
  'test/cmd/etcdutl/**/!(etcd-flags|live-keys|migration-plan|offline-store|target-time).test.ts',
  'test/config/every-flag/**/*.test.ts',
  'test/proxy/{grpc,tcp,v2}/!(*-settings|endpoint-director).test.ts',
  'test/proxy/grpc/upstream/{large-responses,upstream}.test.ts',
  'test/server/!(slow-call-log).test.ts',
  'test/server/{auth,datadir,listeners,member-keys,tls}/*.test.ts',
  'test/server/bootstrap/!(bootstrap-guard|forced-learner|foreign-directory|initial-peers|publish-member).test.ts',
  'test/server/client-port/!(tenant-metrics-access|thread-setup).test.ts',
  'test/server/maintenance/nospace-disarmer.test.ts',
  'test/server/memory/replaced-state.test.ts',
  'test/server/overview/member-overview.test.ts',
  'test/server/peer-port/!(forwarded-ttls).test.ts',
  'test/server/recovery/!(inspect-wal|plan).test.ts',
  'test/server/startup/!(before-serving|log-fields).test.ts',
  'test/server/workers/!(frame-link|relayed-chunks|thread-count).test.ts',
]

/** The slowest unit tests. With them, `npm test` would take more than two minutes on two slow cores. */
const SLOW = [
  'test/api/gateway/json-gateway.test.ts',
  'test/api/v2/{fast-path,waits}.test.ts',
  'test/api/v3/failures.test.ts',
  'test/api/v3/kv/{concurrent-lists,deferred-response,range}.test.ts',
  'test/ci/**/*.test.ts',
  'test/client/**/*.test.ts',
  'test/cmd/etcdctl/*/**/*.test.ts',
  'test/cmd/etcdctl/{commands,tenant,v2-fallback}.test.ts',
  'test/core/lease/lessor.model.test.ts',
  'test/core/v2store/frozen-store.test.ts',
  'test/member/watch/{catch-up-responses,large-operations,over-the-engine}.test.ts',
  'test/net/grpc/server-call.test.ts',
  'test/net/peer/peer-transport.test.ts',
  'test/platform/tls/secure-server.test.ts',
  'test/store/backend/{backend,corrupt-rows,database-file,segment-maintenance}.test.ts',
]

/** A small file that takes minutes. */
const LONG_FILE = 'test/suites/interop/clients/delivery/delivery.test.ts'

/**
 * Without the durations of an earlier run, vitest starts the largest files first. A long file would
 * then start late, and keep one worker busy after the others have finished.
 */
class LongFileFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => (moduleId.endsWith(LONG_FILE) ? 0 : 1)
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other))
  }
}

/** vitest ignores `--exclude=FILE` in a project that has an `exclude` of its own. */
const commandLineExcludes = process.argv.flatMap((word) => /^--exclude=(.+)/.exec(word)?.[1] ?? [])

/** A project whose files share a few processes. */
const sharingProcesses = (name: string, include: string[], exclude: string[] = []) =>
  withBuiltModules({
    test: {
      ...node,
      name,
      execArgv: optimiseLater,
      include,
      exclude: [...exclude, ALONE, ...commandLineExcludes],
      isolate: false,
      maxWorkers,
    },
  })

/**
 * `unit`, `slow`, `alone` and `integration` need only Node and npm; `interop`, `simulation` and `crash` are what .ci/run adds.
 * The files of `unit` share a few processes, since loading all modules again costs more than most tests. A file
 * that mocks modules or inspects its whole process is named `*.alone.test.ts` and has a process of its own.
 */
export default defineConfig({
  test: {
    sequence: { sequencer: LongFileFirst },
    projects: [
      sharingProcesses('unit', ['test/**/*.test.ts'], [...otherSuites, ...INTEGRATION, ...SLOW]),
      sharingProcesses('slow', SLOW),
      sharingProcesses('integration', INTEGRATION),
      withBuiltModules({
        test: {
          ...node,
          name: 'alone',
          execArgv: optimiseLater,
          include: [ALONE],
          maxWorkers,
        },
      }),
      {
        test: {
          ...node,
          name: 'tidy',
          execArgv: optimiseLater,
          include: ['test/tidy.test.ts'],
          maxWorkers,
        },
      },
      {
        test: {
          ...node,
          ...retryOnTimeout,
          name: 'interop',
          include: ['test/suites/interop/**/*.test.ts'],
          maxWorkers: Number(process.env.INTEROP_WORKERS ?? 1),
        },
      },
      {
        test: {
          ...node,
          ...retryOnTimeout,
          name: 'release',
          include: ['test/suites/release/**/*.test.ts'],
          testTimeout: 600_000,
        },
      },
      {
        test: {
          ...node,
          ...retryOnTimeout,
          name: 'memory',
          include: ['test/suites/memory/**/*.test.ts'],
          testTimeout: 600_000,
        },
      },
      {
        test: {
          ...node,
          ...retryOnTimeout,
          name: 'packaging',
          env: {},
          include: ['test/suites/packaging/**/*.test.ts'],
          fileParallelism: false,
        },
      },
      {
        test: {
          ...node,
          ...retryOnTimeout,
          name: 'browsers',
          include: ['test/suites/browsers/**/*.test.ts'],
          testTimeout: 300_000,
          fileParallelism: false,
        },
      },
      withBuiltModules({
        test: {
          ...node,
          name: 'simulation',
          execArgv: longComputations,
          include: ['test/suites/simulation/**/*.test.ts'],
          testTimeout: 300_000,
        },
      }),
      {
        test: {
          ...node,
          name: 'crash',
          include: ['test/suites/crash/**/*.test.ts'],
          testTimeout: 900_000,
          fileParallelism: false,
        },
      },
    ],
  },
})
