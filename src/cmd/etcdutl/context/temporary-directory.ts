import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { CommandFailure } from '../../../cli/command-failure.js'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
/** LevelDB's threads may still be creating files when a signal arrives. */
const REMOVE_RETRIES = 5

/**
 * Runs `work` with a private directory in TMPDIR. The directory may hold decrypted data, so it is
 * also removed if a signal ends the process.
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
  const cleanUp = (): void => {
    for (const signal of SIGNALS) process.off(signal, onSignal)
    rmSync(directory, { recursive: true, force: true, maxRetries: REMOVE_RETRIES })
  }
  const onSignal = (signal: NodeJS.Signals): void => {
    cleanUp()
    process.kill(process.pid, signal)
  }
  for (const signal of SIGNALS) process.on(signal, onSignal)
  try {
    return await work(directory)
  } finally {
    cleanUp()
  }
}
