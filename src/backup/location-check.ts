import { failureWithOwner } from '../platform/fs/owner-hint.js'
import type { BackupTarget } from './backup-target.js'
import { textFile } from './checksum.js'

/** An operation that failed. */
export interface LocationProblem {
  readonly error: string
  /** False if only the deletion failed. */
  readonly stopsBackups: boolean
}

/** Tries every operation that backups use, with a small file of this member. */
export async function locationProblem(
  target: BackupTarget,
  member: string,
  signal: AbortSignal,
): Promise<LocationProblem | undefined> {
  const name = `etcd-${member}-access-check`
  const remove = () => target.remove(name)
  const steps = {
    'list the files': () =>
      target.list(
        signal,
        () => false,
        () => undefined,
      ),
    'write a file and read it back': () => target.write(name, textFile('access check\n'), signal),
    'delete a file': remove,
  }
  for (const [operation, step] of Object.entries(steps)) {
    try {
      await step()
    } catch (error) {
      const text = `cannot ${operation}: ${failureWithOwner(error)}`
      return { error: text, stopsBackups: step !== remove }
    }
  }
  return undefined
}
