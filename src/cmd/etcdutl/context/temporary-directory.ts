import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { removeBusyDirectory, withInterruptCleanup } from './interrupt-cleanup.js'

/**
 * Runs `work` with a private directory in TMPDIR. The directory may hold decrypted data, so it is
 * also removed if a signal or a closed standard output ends the process.
 */
export async function withTemporaryDirectory<Result>(
  work: (directory: string) => Promise<Result>,
): Promise<Result> {
  let directory: string
  try {
    directory = mkdtempSync(join(tmpdir(), 'etcdutl-'))
  } catch (error) {
    throw new CommandFailure(`${failureText(error)}: set TMPDIR to a writable directory`)
  }
  const cleanUp = (): void => removeBusyDirectory(directory)
  process.once('exit', cleanUp)
  try {
    return await withInterruptCleanup(cleanUp, () => work(directory))
  } finally {
    process.off('exit', cleanUp)
    cleanUp()
  }
}
