/** Below it the threads would take from the member what they spare it. */
const PROCESSORS_MIN = 4
const AUTOMATIC_MAX = 8
/** For each thread. With less a member saves memory in ways that do not reach other threads. */
const MEMORY_BYTES_EACH = 1024 ** 3
/** For each thread, so that threads take a negligible share of the clients' descriptors. */
const FILES_EACH = 1024
/**
 * Descriptors of one client thread, without its connections. Seven stay open: five for its event
 * loop and two for the socket line. The others cover its start and reading certificate files.
 */
export const THREAD_DESCRIPTORS = 10

/** What a process may use. */
export interface Allowance {
  readonly processors: number
  readonly memoryBytes: number
  /** Open files; undefined = not known. */
  readonly files: number | undefined
}

/** How many threads fit into half of the descriptors that are available for client connections. */
export const threadCountWithin = (connectionsMax: number): number =>
  Math.floor(connectionsMax / 2 / THREAD_DESCRIPTORS)

/** How many client threads a member starts at most, unless `--client-threads` has a number. */
export function automaticThreadCount({ processors, memoryBytes, files }: Allowance): number {
  if (processors < PROCESSORS_MIN) return 0
  const byFiles = files === undefined ? AUTOMATIC_MAX : files / FILES_EACH
  const byMemory = memoryBytes / MEMORY_BYTES_EACH
  return Math.floor(Math.min(AUTOMATIC_MAX, processors / 2, byMemory, byFiles))
}
