import { failureText } from '../../base/failure-text.js'
import type { Command } from '../command-line/command.js'
import type { Console } from '../command-line/console.js'
import type { FlagValues } from '../command-line/flag.js'
import type { Environment } from '../ctl/environment.js'

/** What a command is given. */
export interface V2Session {
  readonly args: readonly string[]
  readonly values: FlagValues
  /** The flags in front of the command's name. */
  readonly global: FlagValues
  readonly console: Console
  readonly environment: Environment
}

/** A command, or a group of them. Its `run` resolves with nothing when all went well. */
export type V2Command = Command<(session: V2Session) => Promise<void>>

/** Ends the program with this code; the text, if any, goes to standard error as it is. */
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

/** Ends the command with this line and code 1. */
export const refuse = (text: string): V2Exit => new V2Exit(V2_EXIT.badArguments, `${text}\n`)

/** Runs a step. A failure ends the command with its text behind `before`, without `Error:`. */
export async function orRefuse<T>(step: () => Promise<T>, before = ''): Promise<T> {
  try {
    return await step()
  } catch (error) {
    if (error instanceof V2Exit) throw error
    throw refuse(before + failureText(error))
  }
}
