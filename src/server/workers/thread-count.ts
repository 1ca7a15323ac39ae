/**
 * With fewer CPU cores, worker threads would take as much CPU from the main thread as they save it.
 */
const CPU_CORES_MIN = 4
const AUTOMATIC_MAX = 8
/**
 * Memory per thread. With less, a member saves memory in ways that do not apply to worker threads.
 */
const MEMORY_BYTES_PER_THREAD = 1024 ** 3
/**
 * Open-file limit per thread, so that threads take a negligible share of the clients' descriptors.
 */
const FILES_PER_THREAD = 1024
/**
 * Descriptors of one client thread, without its connections. Seven stay open: five for its event
 * loop and two for the socket line. The others cover its start and reading certificate files.
 */
export const THREAD_DESCRIPTORS = 10

/** The resources available to the process. */
interface ProcessResources {
  readonly processors: number
  readonly memoryBytes: number
  /** The open-file limit; undefined if unknown. */
  readonly files: number | undefined
}

/** How many threads fit into half of the descriptors that are available for client connections. */
export const threadCountWithin = (connectionsMax: number): number =>
  Math.floor(connectionsMax / 2 / THREAD_DESCRIPTORS)

/** The number of worker threads for `--client-threads=-1`. */
export function automaticThreadCount({ processors, memoryBytes, files }: ProcessResources): number {
  if (processors < CPU_CORES_MIN) return 0
  const byFiles = files === undefined ? AUTOMATIC_MAX : files / FILES_PER_THREAD
  const byMemory = memoryBytes / MEMORY_BYTES_PER_THREAD
  return Math.floor(Math.min(AUTOMATIC_MAX, processors / 2, byMemory, byFiles))
}
