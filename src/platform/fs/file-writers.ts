import { constants, fstatSync, readdirSync, readFileSync, statSync } from 'node:fs'

/** The directory in which Linux lists processes and their open files. */
const PROCESSES = '/proc'

/**
 * Whether another process has this file open for writing; undefined if that cannot be determined.
 * Sees only processes in the same container and, unless running as root, of the same user. Two
 * processes that open the file simultaneously see each other, and both back off.
 */
export function isWrittenByOthers(descriptor: number): boolean | undefined {
  const { dev, ino } = fstatSync(descriptor)
  const own = String(process.pid)
  const processes = namesIn(PROCESSES)?.filter((name) => /^\d+$/.test(name))
  if (processes?.includes(own) !== true) return undefined
  for (const id of processes) {
    if (id === own) continue
    for (const open of namesIn(`${PROCESSES}/${id}/fd`) ?? []) {
      // The process or the descriptor may be gone by now.
      const file = attempt(() => statSync(`${PROCESSES}/${id}/fd/${open}`))
      if (file?.ino === ino && file.dev === dev && isForWriting(id, open)) return true
    }
  }
  return false
}

/** Reads the octal `flags:` line of the descriptor's fdinfo. */
function isForWriting(id: string, open: string): boolean {
  const info = attempt(() => readFileSync(`${PROCESSES}/${id}/fdinfo/${open}`, 'latin1'))
  const flags = /^flags:\s*([0-7]+)$/m.exec(info ?? '')?.[1]
  if (flags === undefined) return false
  return (Number.parseInt(flags, 8) & (constants.O_WRONLY | constants.O_RDWR)) !== 0
}

const namesIn = (directory: string): readonly string[] | undefined =>
  attempt(() => readdirSync(directory))

function attempt<Result>(work: () => Result): Result | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
