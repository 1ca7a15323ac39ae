/** Below it the threads would take from the member what they spare it. */
const PROCESSORS_MIN = 4
const AUTOMATIC_MAX = 8
/** What the process must be allowed for each thread. A busy one takes a tenth of the memory. */
const MEMORY_BYTES_EACH = 512 * 1024 ** 2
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
