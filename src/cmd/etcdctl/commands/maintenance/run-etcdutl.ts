import { failureText } from '../../../../base/failure-text.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import type { CommandContext } from '../../../etcdutl/context/command-context.js'
import type { Session } from '../../session/session.js'

/** Prints a notice, then runs a command that has moved to etcdutl. Its code is loaded on demand. */
export async function runOffline(
  { console }: Session,
  notice: string,
  work: (tools: CommandContext) => Promise<void>,
): Promise<void> {
  console.err(`${notice}\n\n`)
  const { consoleLog } = await import('../../../etcdutl/context/console-log.js')
  const { installNativeCrc32c } = await import('../../../../platform/native-crc32c.js')
  installNativeCrc32c()
  try {
    await work({ terminal: console, log: consoleLog((text) => console.err(text)) })
  } catch (error) {
    const { exitCode = EXIT.error } = error as { readonly exitCode?: number }
    throw new CommandFailure(failureText(error), exitCode, error)
  }
}
