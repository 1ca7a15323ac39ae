import { failureText } from '../../../base/failure-text.js'
import type { Command } from '../../../cli/command.js'
import type { Console } from '../../../cli/console.js'
import type { FlagValues } from '../../../cli/flag.js'
import type { Environment } from '../session/environment.js'

/** The context of a running v2 command. */
export interface V2Session {
  readonly args: readonly string[]
  readonly values: FlagValues
  /** The global flags, which precede the command name. */
  readonly global: FlagValues
  readonly console: Console
  readonly environment: Environment
}

/** A command or a command group. `run` resolves on success. */
export type V2Command = Command<(session: V2Session) => Promise<void>>

/** Exits with this code. The message, if any, goes to standard error unchanged. */
export class V2Exit extends Error {
  override readonly name = 'V2Exit'
  readonly exitCode: number

  constructor(exitCode: number, text = '') {
    super(text)
    this.exitCode = exitCode
  }
}

export const V2_EXIT = {
  ok: 0,
  badArguments: 1,
  badConnection: 2,
  noHelp: 3,
  serverError: 4,
  notHealthy: 5,
} as const

/** An error that prints this line and exits with code 1. */
export const usageFailure = (text: string): V2Exit => new V2Exit(V2_EXIT.badArguments, `${text}\n`)

/** Runs a step. An error fails the command with `before` and its message, without `Error:`. */
export async function orFail<T>(step: () => Promise<T>, before = ''): Promise<T> {
  try {
    return await step()
  } catch (error) {
    if (error instanceof V2Exit) throw error
    throw usageFailure(before + failureText(error))
  }
}
