import { failureText } from '../../base/failure-text.js'
import { RELEASE_LINE } from '../../base/version.js'
import { type CommandPath, commandAt } from '../../cli/command.js'
import { CommandFailure, EXIT } from '../../cli/command-failure.js'
import { ProcessConsole } from '../../cli/console.js'
import { UsageError } from '../../cli/flag-parser.js'
import { isVersionFlag, parseCommandLine, usageErrorText, withHelp } from '../../cli/parse.js'
import { usageText } from '../../cli/usage.js'
import { installNativeCrc32c } from '../../platform/native-crc32c.js'
import { installNativeLatin1 } from '../../platform/native-latin1.js'
import { exitOnSignalsAsPid1 } from '../../platform/process/pid-1-signals.js'
import { etcdutl } from './commands.js'
import type { Run, Terminal } from './context/command-context.js'
import { consoleLog } from './context/console-log.js'

/** Runs an `etcdutl` command line and returns its exit code. */
export async function runUtl(
  words: readonly string[],
  terminal: Terminal = new ProcessConsole(),
): Promise<number> {
  if (isVersionFlag(words)) {
    const code = await runUtl(['version'], terminal)
    terminal.out(`${RELEASE_LINE}\n`)
    return code
  }
  exitOnSignalsAsPid1()
  const asked = parseCommandLine(withHelp(etcdutl), words)
  const { deprecated, use } = commandAt(asked.commandPath)
  if (deprecated !== undefined) {
    terminal.err(`Command "${use.split(' ', 1)[0]}" is deprecated, ${deprecated}\n`)
  }
  switch (asked.kind) {
    case 'help':
      terminal.out(usageText(asked.commandPath))
      return EXIT.ok
    case 'unknown-topic':
      terminal.err(`Unknown help topic [${asked.topic.map((word) => `\`${word}\``).join(' ')}]\n`)
      // cobra adds --help only to the command that runs.
      terminal.err(usageText(asked.commandPath).replace(/^ {2}-h, --help .*\n/m, ''))
      return EXIT.ok
    case 'unknown-command':
      terminal.err(`${usageErrorText(asked)}Error: ${asked.message}\n`)
      return EXIT.error
    case 'mistake':
      return explain(asked, terminal)
    case 'run':
  }
  terminal.err(asked.read.warnings)
  installNativeCrc32c()
  installNativeLatin1()
  const log = consoleLog((text) => terminal.err(text))
  try {
    const lockTimeoutMs = asked.read.values.number('timeout')
    await asked.run(asked.read, { terminal, log, lockTimeoutMs })
    return EXIT.ok
  } catch (error) {
    if (error instanceof UsageError) return explain({ ...asked, message: error.message }, terminal)
    terminal.err(`Error: ${failureText(error)}\n`)
    return error instanceof CommandFailure ? error.exitCode : EXIT.error
  }
}

/** Reports wrong arguments with the usage of the command, as etcd's tool does. */
function explain(
  { commandPath, message }: { readonly commandPath: CommandPath<Run>; readonly message: string },
  terminal: Terminal,
): number {
  terminal.err(`Error: ${message}\n${usageText(commandPath)}\nError: ${message}\n`)
  return EXIT.error
}
