/** Below it the threads would take from the member what they spare it. */
const PROCESSORS_MIN = 4
const AUTOMATIC_MAX = 8
/** For each thread. With less a member saves memory in ways that do not reach other threads. */
const MEMORY_BYTES_EACH = 1024 ** 3
/** For each thread, whose own descriptors come out of those kept for the log and the store. */
const FILES_EACH = 1024

/** What a process may use. */
export interface Allowance {
  readonly processors: number
  readonly memoryBytes: number
  /** Open files; undefined = not known. */
  readonly files: number | undefined
}

/** How many client threads a member starts at most, unless `--client-threads` has a number. */
export function automaticThreadCount({ processors, memoryBytes, files }: Allowance): number {
  if (processors < PROCESSORS_MIN) return 0
  const byFiles = files === undefined ? AUTOMATIC_MAX : files / FILES_EACH
  const byMemory = memoryBytes / MEMORY_BYTES_EACH
  return Math.floor(Math.min(AUTOMATIC_MAX, processors / 2, byMemory, byFiles))
}
