import type { Console } from '../../../cli/console.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import type { StoreAccess } from '../backend/file-lock.js'

/** Where a command writes. */
export type Terminal = Pick<Console, 'out' | 'err'>

/** The context of a running command. */
export interface CommandContext extends StoreAccess {
  readonly terminal: Terminal
}

/** A command handler. It resolves on success and rejects with a CommandFailure. */
export type Run = (read: ParsedArgs, tools: CommandContext) => Promise<void>
