import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import type { Console } from '../../../../cli/console.js'
import { switchFlag } from '../../../../cli/flag.js'
import type { OutputBuffer } from '../../../../cli/output-buffer.js'
import { parseCommandLine } from '../../../../cli/parse.js'
import type { ParsedArgs } from '../../../../cli/parse-args.js'
import { fieldLine, type Printable } from '../../../../cli/printable.js'
import { usageText } from '../../../../cli/usage.js'
import { METHODS } from '../../../../client/methods.js'
import { type Compare, RequestOp, TxnRequest, TxnResponse } from '../../../../wire/rpc.js'
import { wordsOfLine } from '../../arguments/go-unquote.js'
import { parseCompare } from '../../arguments/txn-compare.js'
import { headerFields, type KeyValueForm } from '../../output/fields.js'
import { messageOutput } from '../../output/message.js'
import type { Run, Session } from '../../session/session.js'
import { delCommand, deleteRequestOf, writeDelete, writeDeleteFields } from './del.js'
import { getCommand, rangeRequestOf, writeRange, writeRangeFields } from './get.js'
import { putCommand, putRequestOf, writePut, writePutFields } from './put.js'

type ToRequest = (words: ParsedArgs, console: Console) => RequestOp | Promise<RequestOp>

const requestFrom = (
  { use, short, flags = [] }: Command<Run>,
  run: ToRequest,
): Command<ToRequest> => ({ use, short, flags, run })

/** The commands allowed in a transaction. Each builds one operation of the request. */
const requests: Command<ToRequest> = {
  use: '',
  short: '',
  allowsPrefixMatch: true,
  commands: [
    requestFrom(putCommand, async (words, console) =>
      RequestOp.create({ requestPut: await putRequestOf(words, console) }),
    ),
    requestFrom(getCommand, (words) => RequestOp.create({ requestRange: rangeRequestOf(words) })),
    requestFrom(delCommand, async (words, console) =>
      RequestOp.create({ requestDeleteRange: await deleteRequestOf(words, console) }),
    ),
  ],
}

/** Printed after etcd's message `EOF`. The same message from a password prompt gets no hint. */
const EOF_HINT =
  'End each of the three blocks (compares, success requests, failure requests) with an empty ' +
  'line, even the last. The transaction was not sent.'

const TRAILING_TEXT =
  'the input continues after its third block\nEach empty line ends a block (compares, success ' +
  'requests, failure requests), so remove the extra empty lines. The transaction was not sent.'

/** Parses lines up to the first empty one. */
async function readBlock<Part>(
  { console }: Session,
  parse: (line: string) => Part | Promise<Part>,
): Promise<readonly Part[]> {
  const parts: Part[] = []
  for (;;) {
    const line = await console.readLine()
    if (line === undefined) throw new CommandFailure(`EOF\n${EOF_HINT}`, EXIT.invalidInput)
    if (line.trim() === '') return parts
    parts.push(await parse(line.trim()))
  }
}

async function parseRequest(line: string, console: Console): Promise<RequestOp> {
  const words = wordsOfLine(line)
  if (words === undefined) throw new CommandFailure('invalid syntax', EXIT.invalidInput)
  if (words.length < 2) {
    throw new CommandFailure(`invalid txn compare request: ${line}`, EXIT.invalidInput)
  }
  const asked = parseCommandLine(requests, words)
  if (asked.kind === 'run') return asked.run(asked.read, console)
  if (asked.kind === 'mistake') console.err(`${usageText(asked.commandPath)}\n`)
  throw new CommandFailure(`invalid txn request: ${line}`, EXIT.invalidInput)
}

function writeTxn(out: OutputBuffer, response: TxnResponse, form: KeyValueForm): void {
  out.text(response.succeeded ? 'SUCCESS\n' : 'FAILURE\n')
  for (const part of response.responses) {
    const { responseRange, responsePut, responseDeleteRange, responseTxn } = part
    out.text('\n')
    if (responseRange !== undefined) writeRange(out, responseRange, form)
    if (responsePut !== undefined) writePut(out, responsePut, form)
    if (responseDeleteRange !== undefined) writeDelete(out, responseDeleteRange, form)
    if (responseTxn !== undefined) writeTxn(out, responseTxn, form)
  }
}

function writeTxnFields(out: OutputBuffer, response: TxnResponse, isHex: boolean): void {
  out.text(headerFields(response.header, isHex) + fieldLine('Succeeded', response.succeeded))
  for (const part of response.responses) {
    const { responseRange, responsePut, responseDeleteRange, responseTxn } = part
    if (responseRange !== undefined) writeRangeFields(out, responseRange, isHex)
    if (responsePut !== undefined) writePutFields(out, responsePut, isHex)
    if (responseDeleteRange !== undefined) writeDeleteFields(out, responseDeleteRange, isHex)
    if (responseTxn !== undefined) writeTxnFields(out, responseTxn, isHex)
  }
}

const txnOutput = (response: TxnResponse, form: KeyValueForm): Printable =>
  messageOutput(TxnResponse, response, {
    simple: () => (out) => writeTxn(out, response, form),
    fields: (isHex) => (out) => writeTxnFields(out, response, isHex),
  })

async function run(session: Session): Promise<void> {
  const { args, console, flags } = session
  if (args.length > 0) throw badArguments('txn command does not accept argument')
  await session.client()
  const ask = (prompt: string): void => {
    if (flags.isOn('interactive')) console.out(`${prompt}\n`)
  }
  const request = (line: string) => parseRequest(line, console)
  ask('compares:')
  const compare = await readBlock<Compare>(session, parseCompare)
  ask('success requests (get, put, del):')
  const success = await readBlock(session, request)
  ask('failure requests (get, put, del):')
  const failure = await readBlock(session, request)
  // After an extra empty line, the success requests would run as the failure requests.
  if ((await console.readAvailable()).trim() !== '')
    throw new CommandFailure(TRAILING_TEXT, EXIT.invalidInput)
  const response = await session.call(METHODS.txn, TxnRequest.create({ compare, success, failure }))
  session.print(txnOutput(response, { isHex: flags.isOn('hex') }))
}

export const txnCommand: Command<Run> = {
  use: 'txn [options]',
  short: 'Txn processes all the requests in one transaction',
  long: `Txn reads multiple etcd requests from standard input and applies them as a single \
atomic transaction.

A transaction consists of three components:
1) a list of conditions,
2) a list of requests to apply if all the conditions are true,
3) a list of requests to apply if any condition is false.

Example interactive stdin usage:

---
etcdctl txn -i
# compares:
mod("key1") > "0"

# success requests (get, put, delete):
put key1 "overwrote-key1"

# failure requests (get, put, delete):
put key1 "created-key1"
put key2 "some extra key"
---

Refer to https://github.com/etcd-io/etcd/blob/main/etcdctl/README.md#txn-options.`,
  flags: [switchFlag('interactive, i', 'Input transaction in interactive mode')],
  run,
}
