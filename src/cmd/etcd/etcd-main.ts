import { readFileSync } from 'node:fs'
import { writeError } from '../../cli/standard-output.js'
import { parseServerConfig } from '../../config/parse-config.js'
import { detectDefaultHost } from '../../config/sources/default-host.js'
import { installNativeCrc32c } from '../../platform/native-crc32c.js'
import { installNativeLatin1 } from '../../platform/native-latin1.js'
import { publishCommandLine } from '../../platform/process/command-line.js'
import { exitOnSignalsAsPid1 } from '../../platform/process/pid-1-signals.js'
import { sizeThreadPool } from '../../platform/process/thread-pool.js'
import { disableRuntimeTuning } from '../../runtime/tuning.js'
import { logNotices, openLog } from './open-log.js'
import { exitAsPid1, printOutcome } from './process-exit.js'
import { findCommand } from './sub-commands.js'

// For the launcher, which knows when startup is over and when it uses the code cache.
export { optimizeEarly, withDefaultV8Flags } from '../../runtime/early-optimization.js'

const FAILED_EXIT_CODE = 1

const readBytes = (path: string): Uint8Array => readFileSync(path)
const readText = (path: string): string => readFileSync(path, 'utf8')

/** The entry point of the `etcd` command. `argv` excludes the program name. */
export async function main(argv: readonly string[]): Promise<void> {
  // An interrupted migration must not report success.
  exitOnSignalsAsPid1(argv[0] === 'migrate-v2' ? undefined : exitAsPid1)
  sizeThreadPool(process.env)
  installNativeCrc32c()
  installNativeLatin1()
  publishCommandLine()
  // `etcd help gateway` is `etcd gateway --help`.
  const isHelp = argv[0] === 'help' && argv.length === 2
  const command = findCommand(isHelp ? argv[1] : argv[0])
  if (command !== undefined) {
    const run = await command()
    await run(isHelp ? ['--help'] : argv.slice(1))
    return
  }
  const outcome = parseServerConfig(argv, process.env, readBytes, () => detectDefaultHost(readText))
  if (outcome.kind === 'print') {
    printOutcome(outcome)
    return
  }
  // A check must not create the configured log files.
  const isServing = outcome.kind === 'run' && !outcome.isCheckOnly
  const log = openLog(isServing ? outcome.config.log : undefined)
  if (log === undefined) {
    process.exitCode = FAILED_EXIT_CODE
    return
  }
  logNotices(log, outcome.notices)
  if (outcome.kind === 'refuse') {
    writeError(outcome.stderr ?? '')
    process.exitCode = outcome.exitCode
    return
  }
  if (outcome.isCheckOnly) {
    const { runConfigCheck } = await import('./check-config.js')
    await runConfigCheck(outcome.config, log)
    return
  }
  if (!outcome.config.runtimeTuning) disableRuntimeTuning()
  // Loaded lazily, so that `--version`, flag errors and subcommands do not pay for the server.
  const { runDaemon } = await import('./run-daemon.js')
  await runDaemon(outcome.config, log)
}
