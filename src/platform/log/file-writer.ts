import { constants, mkdirSync, openSync, type Stats, writeSync } from 'node:fs'
import { dirname } from 'node:path'
import { statPath } from '../fs/stat-path.js'
import { LogFile, type RotationRules } from './log-file.js'

const { O_APPEND, O_CREAT, O_NOCTTY, O_NONBLOCK, O_RDWR, O_WRONLY } = constants

/** A log file that any thread can open: a path, or a descriptor that the process inherited. */
export type FileTarget =
  | {
      readonly path: string
      readonly rotation: RotationRules | undefined
      /** Whether only the owner may access a new file or directory. Default: the umask decides. */
      readonly isPrivate?: boolean | undefined
    }
  | { readonly descriptor: number }

/** Writes to a file target on the calling thread. A path is opened when it is needed. */
export type FileWriter = Pick<LogFile, 'close' | 'prepare' | 'write'>

/** A named pipe that is opened read-write never needs a reader. */
const flagsFor = (found: Stats | undefined): number =>
  O_APPEND | O_CREAT | O_NOCTTY | O_NONBLOCK | (found?.isFIFO() ? O_RDWR : O_WRONLY)

export function createFileWriter(target: FileTarget): FileWriter {
  if ('descriptor' in target) {
    const write = (bytes: Uint8Array): number => writeSync(target.descriptor, bytes)
    return { write, prepare: () => undefined, close: () => undefined }
  }
  const { path, rotation, isPrivate } = target
  return new LogFile(path, rotation, () => {
    mkdirSync(dirname(path), { recursive: true, mode: isPrivate ? 0o700 : 0o777 })
    return openSync(path, flagsFor(statPath(path)), isPrivate ? 0o600 : 0o666)
  })
}
