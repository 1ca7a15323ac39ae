/** The rows of the table. The comments name the thresholds at which the server takes another path. */
import type { Client } from './clients.js'
import type { Outcome } from './outcomes.js'
import { REFERENCES, type Reference } from './recordings.js'
import type { Server } from './server.js'
import type { Writer } from './writer.js'

export interface Scenario {
  readonly name: string
  /** A resumed watch starts at the first write of `prepare`. */
  readonly call: 'list' | 'watch' | 'resumed watch'
  /** Runs before the clients start. */
  prepare?(writer: Writer): Promise<unknown>
  /** Runs once every client of a `watch` has had its first event. */
  act?(writer: Writer, server: Server): Promise<unknown>
  /** The clients are suspended during `act`. */
  readonly isPaused?: boolean
  /** The size of the last value, after which nothing more is written. */
  readonly lastBytes?: number
  readonly wantsPrevious?: boolean
  /** A response may exceed 4 MiB, so the clients lift their limits. */
  readonly isLarge?: boolean
  readonly hasPassword?: boolean
  readonly hasV2?: boolean
  /** Narrows the clients. */
  isFor?(client: Client): boolean
  /** The scenario changes its member, so it cannot share one. */
  readonly isAlone?: boolean
  readonly memoryBytes?: number
  /** A documented limit may end the watch in this way, although these servers deliver its events. */
  readonly limit?: Readonly<{ absentIn: readonly Reference[]; ending: Outcome }>
}

const KB = 1000
const MB = 1000 * KB
/** The events of one revision may then take 97 MB, where gRPC counts a large event once and JSON twice. */
const SMALL_MEMORY_BYTES = 256 * 2 ** 20

/** See "Size of one revision's events" in docs/reference/limits.md. A watch that only closes would be resumed forever. */
const REVISION_SIZE = { absentIn: ['etcd-3.7'], ending: 'error' } as const
/** etcd checks permissions only when it creates a watch; see docs/reference/compatibility.md. */
const PERMISSION_CHECK = { absentIn: ['etcd-3.7'], ending: 'closed' } as const
/** A unary response on a WebSocket is fragmented if it does not fit into memory; see docs/reference/limits.md. */
const FRAME_SIZE = { absentIn: [], ending: 'error' } as const
/** With every server, the socket buffers decide whether a compaction overtakes a client. */
const COMPACTION = {
  absentIn: REFERENCES,
  ending: 'error',
} as const

async function enableAuth(writer: Writer): Promise<void> {
  await writer.addUsers()
  await writer.enableAuth()
}

async function restart(writer: Writer, server: Server, signal: 'SIGTERM' | 'SIGKILL') {
  await server.restart(signal)
  await writer.fill(10, KB)
}

const VALUES: readonly Scenario[] = [
  {
    // Responses of one event-loop iteration leave together. Node.js 26 would merge them into one HTTP chunk.
    name: 'a burst of small values',
    call: 'watch',
    act: (writer) => writer.fill(300, 10, { inFlight: 100 }),
  },
  {
    // Parts are referenced from 4 and 16 KiB. JSON is converted in chunks of 32 KiB, above 256 KiB.
    name: 'values of up to 200 KB',
    call: 'watch',
    hasV2: true,
    act: async (writer) => {
      for (const size of [1, 5, 17, 33, 70, 200]) await writer.put('value', size * KB)
    },
  },
  {
    // nginx holds back the end of a message above 4 KiB until more arrives.
    name: 'a value of 5 KB before a quiet period',
    call: 'watch',
    hasV2: true,
    lastBytes: 5 * KB,
  },
  {
    name: 'values of 300 KB to 1.5 MB with previous values',
    call: 'watch',
    wantsPrevious: true,
    hasV2: true,
    act: async (writer) => {
      for (const bytes of [300 * KB, MB, 1.5 * MB]) await writer.put('value', bytes)
    },
  },
  {
    // A stream is blocked at 1 MiB, and its watchers catch up later.
    name: '20 MB for a client that pauses',
    call: 'watch',
    isPaused: true,
    isLarge: true,
    act: (writer) => writer.fill(400, 50 * KB),
  },
]

const LISTS: readonly Scenario[] = [
  {
    // A range is large from 64 KiB.
    name: 'a list of 200 KB',
    call: 'list',
    hasV2: true,
    prepare: (writer) => writer.fill(200, KB, { perRevision: 100 }),
  },
  {
    // It is read in chunks above 1,000 or 20,000 keys, and sent in chunks from 1 MiB.
    name: 'a list of 3 MB in 21,000 keys',
    call: 'list',
    isLarge: true,
    prepare: (writer) => writer.fill(21_000, 100, { perRevision: 1000 }),
  },
  {
    // Above 1/32 of the memory limit, the values are read again while they are sent.
    name: 'a list of 10 MB in little memory',
    call: 'list',
    memoryBytes: SMALL_MEMORY_BYTES,
    isLarge: true,
    hasV2: true,
    limit: FRAME_SIZE,
    prepare: (writer) => writer.fill(10, MB),
  },
]

const RESUMED_WATCHES: readonly Scenario[] = [
  {
    // A read of the history ends at 1 MiB, and a response at 1,000 revisions.
    name: 'a resumed watch of 3.6 MB in 1,200 revisions',
    call: 'resumed watch',
    prepare: (writer) => writer.fill(1200, 3 * KB),
  },
  {
    name: 'a resumed watch of 300 KB',
    call: 'resumed watch',
    hasV2: true,
    prepare: (writer) => writer.fill(300, KB),
  },
  {
    // A response ends above 64 MiB, which is also what the proxy queues for a stream.
    name: 'a resumed watch of 70 MB',
    call: 'resumed watch',
    isLarge: true,
    prepare: (writer) => writer.fill(70, MB),
  },
]

const DELETIONS: readonly Scenario[] = [
  {
    name: 'a deletion of 3 MB with previous values',
    call: 'watch',
    wantsPrevious: true,
    hasV2: true,
    prepare: (writer) => writer.fill(600, 5 * KB, { perRevision: 100 }),
    act: (writer) => writer.deleteFilled(),
  },
  {
    // Watchers catch up on a revision of 100,000 events, which is read in parts of 5,000.
    name: 'a deletion of 100,000 keys',
    call: 'watch',
    isLarge: true,
    prepare: (writer) => writer.fill(100_000, 1, { perRevision: 2000 }),
    act: (writer) => writer.deleteFilled(),
  },
  {
    // Above 64 MiB, watchers catch up on a revision too.
    name: 'a revision whose previous values exceed the memory budget',
    call: 'watch',
    memoryBytes: SMALL_MEMORY_BYTES,
    isAlone: true,
    wantsPrevious: true,
    isLarge: true,
    limit: REVISION_SIZE,
    prepare: (writer) => writer.fill(1000, 100 * KB, { perRevision: 5 }),
    act: (writer) => writer.deleteFilled(),
  },
]

const COMPACTIONS: readonly Scenario[] = [
  {
    name: 'a compacted revision',
    call: 'resumed watch',
    hasV2: true,
    prepare: async (writer) => {
      await writer.fill(3, 10)
      await writer.compact()
    },
  },
  {
    name: 'a compaction while a client pauses',
    call: 'watch',
    isPaused: true,
    isLarge: true,
    limit: COMPACTION,
    act: async (writer) => {
      await writer.fill(400, 50 * KB)
      await writer.compact()
    },
  },
]

const PERMISSIONS: readonly Scenario[] = [
  {
    name: 'a lost permission',
    call: 'watch',
    isAlone: true,
    hasPassword: true,
    hasV2: true,
    limit: PERMISSION_CHECK,
    isFor: ({ startsAnonymously }) => !startsAnonymously,
    prepare: enableAuth,
    act: async (writer) => {
      await writer.revokePermission()
      await writer.put('forbidden')
    },
  },
  {
    name: 'auth enable without a password',
    call: 'watch',
    isAlone: true,
    hasV2: true,
    limit: PERMISSION_CHECK,
    act: async (writer) => {
      await enableAuth(writer)
      await writer.put('forbidden')
    },
  },
  {
    name: 'auth enable with a password',
    call: 'watch',
    isAlone: true,
    hasPassword: true,
    hasV2: true,
    isFor: ({ logsInLater, api }) => logsInLater || api === 'v2',
    limit: PERMISSION_CHECK,
    act: enableAuth,
  },
]

const RESTARTS: readonly Scenario[] = [
  {
    name: 'a graceful restart',
    call: 'watch',
    isAlone: true,
    hasV2: true,
    act: (writer, server) => restart(writer, server, 'SIGTERM'),
  },
  {
    name: 'a crash that invalidates tokens, while a client pauses',
    call: 'watch',
    isAlone: true,
    isPaused: true,
    hasPassword: true,
    isFor: ({ startsAnonymously }) => !startsAnonymously,
    prepare: enableAuth,
    act: (writer, server) => restart(writer, server, 'SIGKILL'),
  },
]

export const SCENARIOS: readonly Scenario[] = [
  ...VALUES,
  ...LISTS,
  ...RESUMED_WATCHES,
  ...DELETIONS,
  ...COMPACTIONS,
  ...PERMISSIONS,
  ...RESTARTS,
]
