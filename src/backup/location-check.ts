import { failureWithOwner } from '../platform/fs/owner-hint.js'
import type { BackupTarget } from './backup-target.js'
import { textFile } from './checksum.js'

/**
 * Tries every operation that backups need, with a small file of this member. Returns the operation
 * that failed and its error, or undefined if the location works.
 */
export async function locationProblem(
  target: BackupTarget,
  member: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const name = `etcd-${member}-access-check`
  const steps = {
    'list the files': () => target.list(signal),
    'write a file and read it back': () => target.write(name, textFile('access check\n'), signal),
    'delete a file': () => target.remove(name),
  }
  for (const [operation, step] of Object.entries(steps)) {
    try {
      await step()
    } catch (error) {
      return `cannot ${operation}: ${failureWithOwner(error)}`
    }
  }
  return undefined
}
