import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { leaseId } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import type { Console } from '../../../../cli/console.js'
import { switchFlag, textFlag } from '../../../../cli/flag.js'
import type { OutputBuffer } from '../../../../cli/output-buffer.js'
import type { ParsedArgs } from '../../../../cli/parse-args.js'
import type { Printable } from '../../../../cli/printable.js'
import { METHODS } from '../../../../client/methods.js'
import { PutRequest, PutResponse } from '../../../../wire/rpc.js'
import { parseInBase } from '../../arguments/number-argument.js'
import {
  headerFields,
  type KeyValueForm,
  writeKeyValue,
  writeKeyValueFields,
} from '../../output/fields.js'
import { messageOutput } from '../../output/message.js'
import type { Run, Session } from '../../session/session.js'

const NEEDS = 'put command needs 1 argument and input from stdin or 2 arguments'

/** Builds the request of `put`. Also used by `txn`. */
export async function putRequestOf(
  { values: flags, args }: ParsedArgs,
  console: Console,
): Promise<PutRequest> {
  const [key, given] = args
  const ignoreValue = flags.isOn('ignore-value')
  if (key === undefined) throw badArguments(NEEDS)
  if (ignoreValue && given !== undefined) {
    throw badArguments("put command needs only 1 argument when 'ignore-value' is set")
  }
  const value = ignoreValue ? '' : (given ?? (await console.readAll()))
  if (!ignoreValue && given === undefined && value === '') throw badArguments(NEEDS)
  const lease = parseInBase(flags.text('lease'), 16)
  if (lease.kind === 'refused') {
    throw badArguments(`bad lease ID (${lease.reason}), expecting ID in Hex`)
  }
  return PutRequest.create({
    key: bytesFromText(key),
    value: bytesFromText(value),
    lease: leaseId(lease.value),
    prevKv: flags.isOn('prev-kv'),
    ignoreValue,
    ignoreLease: flags.isOn('ignore-lease'),
  })
}

export function writePut(out: OutputBuffer, { prevKv }: PutResponse, form: KeyValueForm): void {
  out.text('OK\n')
  if (prevKv !== undefined) writeKeyValue(out, prevKv, form)
}

export function writePutFields(
  out: OutputBuffer,
  { header, prevKv }: PutResponse,
  isHex: boolean,
): void {
  out.text(headerFields(header, isHex))
  if (prevKv !== undefined) writeKeyValueFields(out, prevKv, isHex, 'Prev')
}

const putOutput = (response: PutResponse, form: KeyValueForm): Printable =>
  messageOutput(PutResponse, response, {
    simple: () => (out) => writePut(out, response, form),
    fields: (isHex) => (out) => writePutFields(out, response, isHex),
  })

async function run(session: Session): Promise<void> {
  const request = await putRequestOf(session.words, session.console)
  const response = await session.call(METHODS.put, request)
  session.print(putOutput(response, { isHex: session.flags.isOn('hex') }))
}

export const putCommand: Command<Run> = {
  use: 'put [options] <key> <value> (<value> can also be given from stdin)',
  short: 'Puts the given key into the store',
  long: `
Puts the given key into the store.

When <value> begins with '-', <value> is interpreted as a flag.
Insert '--' for workaround:

$ put <key> -- <value>
$ put -- <key> <value>

If <value> isn't given as a command line argument and '--ignore-value' is not specified,
this command tries to read the value from standard input.

If <lease> isn't given as a command line argument and '--ignore-lease' is not specified,
this command tries to read the value from standard input.

For example,
$ cat file | put <key>
will store the content of the file to <key>.
`,
  flags: [
    textFlag('lease', 'lease ID (in hexadecimal) to attach to the key', '0'),
    switchFlag('prev-kv', 'return the previous key-value pair before modification'),
    switchFlag('ignore-value', 'updates the key using its current value'),
    switchFlag('ignore-lease', 'updates the key using its current lease'),
  ],
  run,
}
