import type { Command } from '../../../../cli/command.js'
import type { Console } from '../../../../cli/console.js'
import { switchFlag } from '../../../../cli/flag.js'
import { goQuote } from '../../../../cli/go-value.js'
import type { OutputBuffer } from '../../../../cli/output-buffer.js'
import type { ParsedArgs } from '../../../../cli/parse-args.js'
import { fieldLine, type Printable } from '../../../../cli/printable.js'
import { METHODS } from '../../../../client/methods.js'
import { sleep } from '../../../../platform/timers.js'
import { DeleteRangeRequest, DeleteRangeResponse } from '../../../../wire/rpc.js'
import { keyRangeOf } from '../../arguments/key-range.js'
import {
  headerFields,
  type KeyValueForm,
  writeKeyValue,
  writeKeyValueFields,
} from '../../output/fields.js'
import { messageOutput } from '../../output/message.js'
import type { Run, Session } from '../../session/session.js'

/** Two keys are easily mistaken for a list, but delete a whole range. Allow time for Ctrl-C. */
const RANGE_DELETE_DELAY_MS = 2000

/** Builds the request of `del`. Also used by `txn`. */
export async function deleteRequestOf(
  { values: flags, args }: ParsedArgs,
  console: Console,
): Promise<DeleteRangeRequest> {
  const range = keyRangeOf(flags, args, 'del')
  const [first = '', end] = args
  if (end !== undefined && !flags.isOn('range')) {
    console.err(
      `Warning: Keys between ${goQuote(first)} and ${goQuote(end)} will be deleted. Please ` +
        'interrupt the command within next 2 seconds to cancel. You can provide `--range` flag ' +
        'to avoid the delay.\n',
    )
    await sleep(RANGE_DELETE_DELAY_MS)
  }
  return DeleteRangeRequest.create({ ...range, prevKv: flags.isOn('prev-kv') })
}

export function writeDelete(
  out: OutputBuffer,
  { deleted, prevKvs }: DeleteRangeResponse,
  form: KeyValueForm,
): void {
  out.text(`${deleted}\n`)
  for (const kv of prevKvs) writeKeyValue(out, kv, form)
}

export function writeDeleteFields(
  out: OutputBuffer,
  { header, deleted, prevKvs }: DeleteRangeResponse,
  isHex: boolean,
): void {
  out.text(headerFields(header, isHex) + fieldLine('Deleted', deleted))
  for (const kv of prevKvs) writeKeyValueFields(out, kv, isHex, 'Prev')
}

const deleteOutput = (response: DeleteRangeResponse, form: KeyValueForm): Printable =>
  messageOutput(DeleteRangeResponse, response, {
    simple: () => (out) => writeDelete(out, response, form),
    fields: (isHex) => (out) => writeDeleteFields(out, response, isHex),
  })

async function run(session: Session): Promise<void> {
  const response = await session.call(
    METHODS.deleteRange,
    await deleteRequestOf(session.words, session.console),
  )
  session.print(deleteOutput(response, { isHex: session.flags.isOn('hex') }))
}

export const delCommand: Command<Run> = {
  use: 'del [options] <key> [range_end]',
  short: 'Removes the specified key or range of keys [key, range_end)',
  flags: [
    switchFlag('prefix', 'delete keys with matching prefix'),
    switchFlag('prev-kv', 'return deleted key-value pairs'),
    switchFlag(
      'from-key',
      'delete keys that are greater than or equal to the given key using byte compare',
    ),
    switchFlag('range', 'delete range of keys'),
  ],
  run,
}
