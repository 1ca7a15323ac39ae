import { join } from 'node:path'
import { isError } from '../../base/any-realm.js'
import type { Disk, DiskError } from '../../ports/disk.js'

/** The directories of a member. */
export interface DataPaths {
  readonly dataDir: string
  readonly walDir: string
}

export interface DataLocation extends DataPaths {
  readonly disk: Disk
}

/** A path in `member/`. */
export const memberPath = ({ dataDir }: Pick<DataPaths, 'dataDir'>, ...names: string[]): string =>
  join(dataDir, 'member', ...names)

/** The names in a directory; none if there is no such directory. */
export const namesIn = (disk: Disk, directory: string): readonly string[] =>
  disk.stat(directory)?.kind === 'directory' ? disk.list(directory) : []

export const isDiskError = (error: unknown): error is DiskError =>
  isError(error) && error.name === 'DiskError'

/** Whether an error, or one of its causes, reports a failed system call. */
export const isSystemError = (error: unknown): boolean =>
  isError(error) &&
  ('syscall' in error ||
    ('code' in error && error.code === 'LEVEL_IO_ERROR') ||
    isDiskError(error) ||
    isSystemError(error.cause))
