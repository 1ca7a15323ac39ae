import { revision } from '../../../../base/ids.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { numberFlag, switchFlag, textFlag } from '../../../../cli/flag.js'
import { goQuote } from '../../../../cli/go-value.js'
import { CHUNK_BYTES, type OutputBuffer } from '../../../../cli/output-buffer.js'
import type { ParsedArgs } from '../../../../cli/parse-args.js'
import { fieldLine, type Output, type Printable } from '../../../../cli/printable.js'
import type { KeyValue } from '../../../../wire/mvccpb.js'
import { RangeRequest, RangeResponse } from '../../../../wire/rpc.js'
import { keyRangeOf } from '../../arguments/key-range.js'
import {
  headerFields,
  type KeyValueForm,
  writeKeyValue,
  writeKeyValueFields,
} from '../../output/fields.js'
import { isEmptyList } from '../../output/go-struct-json.js'
import { messageOutput } from '../../output/message.js'
import { page } from '../../output/pager.js'
import { hintAtV2 } from '../../session/other-api-hints.js'
import type { Run, Session } from '../../session/session.js'
import { type LazyRange, lazyRangeMethod } from './lazy-range.js'
import { awaitFirstChunk, mergeChunks, rangeChunks } from './range-stream.js'

/** Bytes of keys and values in one part of the `simple` output. */
const OUTPUT_BYTES = 4 * CHUNK_BYTES

const ORDERS: Readonly<Record<string, RangeRequest['sortOrder']>> = {
  '': 'NONE',
  ASCEND: 'ASCEND',
  DESCEND: 'DESCEND',
}
const TARGETS: Readonly<Record<string, RangeRequest['sortTarget']>> = {
  '': 'KEY',
  CREATE: 'CREATE',
  KEY: 'KEY',
  MODIFY: 'MOD',
  VALUE: 'VALUE',
  VERSION: 'VERSION',
}

function chosen<Choice>(
  choices: Readonly<Record<string, Choice>>,
  given: string,
  what: string,
): Choice {
  const choice = choices[given.toUpperCase()]
  if (choice !== undefined) return choice
  throw new CommandFailure(`bad sort ${what} ${given}`, EXIT.badFeature)
}

/** Builds the request of `get`. Also used by `txn`. */
export function rangeRequestOf({ values: flags, args }: ParsedArgs): RangeRequest {
  const range = keyRangeOf(flags, args, 'get')
  const isKeysOnly = flags.isOn('keys-only')
  const isCountOnly = flags.isOn('count-only')
  if (isKeysOnly && isCountOnly) {
    throw badArguments(
      '`--keys-only` and `--count-only` cannot be set at the same time, choose one',
    )
  }
  const consistency = flags.text('consistency')
  if (consistency !== 'l' && consistency !== 's') {
    const text = `unknown consistency flag ${goQuote(consistency)}`
    throw new CommandFailure(text, EXIT.badFeature)
  }
  const order = chosen(ORDERS, flags.text('order'), 'order')
  const sortTarget = chosen(TARGETS, flags.text('sort-by'), 'target')
  for (const of of ['Create', 'Mod']) {
    const [min, max] = ['min', 'max'].map((end) => flags.number(`${end}-${of.toLowerCase()}-rev`))
    if (min !== undefined && max !== undefined && max > 0 && min > max) {
      const text = `getMin${of}Rev(=${min}) > getMax${of}Rev(=${max})`
      throw new CommandFailure(text, EXIT.badFeature)
    }
  }
  return RangeRequest.create({
    ...range,
    limit: flags.number('limit'),
    revision: revision(Math.max(flags.number('rev'), 0)),
    sortTarget,
    // This is the natural order. Requesting it would make the server buffer all keys first.
    sortOrder: sortTarget === 'KEY' && order === 'ASCEND' ? 'NONE' : order,
    serializable: consistency === 's',
    minCreateRevision: revision(flags.number('min-create-rev')),
    maxCreateRevision: revision(flags.number('max-create-rev')),
    minModRevision: revision(flags.number('min-mod-rev')),
    maxModRevision: revision(flags.number('max-mod-rev')),
    keysOnly: isKeysOnly,
    countOnly: isCountOnly,
  })
}

export function writeRange(
  out: OutputBuffer,
  { kvs }: Pick<LazyRange, 'kvs'>,
  form: KeyValueForm,
): void {
  for (const kv of kvs) writeKeyValue(out, kv, form)
}

export function writeRangeFields(
  out: OutputBuffer,
  { header, kvs, more, count }: LazyRange,
  isHex: boolean,
): void {
  out.text(headerFields(header, isHex))
  for (const kv of kvs) writeKeyValueFields(out, kv, isHex)
  out.text(fieldLine('More', more) + fieldLine('Count', count))
}

export const rangeOutput = (response: LazyRange, form: KeyValueForm): Printable =>
  messageOutput(RangeResponse, response as RangeResponse, {
    simple: () => (out) => writeRange(out, response, form),
    fields: (isHex) => (out) => writeRangeFields(out, response, isHex),
  })

/** Divides the `simple` output, so that a pager can wait for its reader between the parts. */
async function* outputsOf(
  parts: AsyncIterable<LazyRange> | Iterable<LazyRange>,
  form: KeyValueForm,
): AsyncGenerator<Output, void, void> {
  const outputOf =
    (kvs: readonly KeyValue[]): Output =>
    (out) =>
      writeRange(out, { kvs }, form)
  for await (const { kvs } of parts) {
    const some: KeyValue[] = []
    let bytes = 0
    for (const kv of kvs) {
      some.push(kv)
      bytes += kv.key.length + kv.value.length
      if (bytes < OUTPUT_BYTES) continue
      yield outputOf(some.splice(0))
      bytes = 0
    }
    yield outputOf(some)
  }
}

async function run(session: Session): Promise<void> {
  const { flags } = session
  const request = rangeRequestOf(session.words)
  const range = flags.isOn('stream')
    ? await awaitFirstChunk(rangeChunks(session, request))
    : await session.call(lazyRangeMethod, request)
  if (flags.isOn('count-only') && session.format !== 'fields') {
    throw badArguments('--count-only is only for `--write-out=fields`')
  }
  const isValueOnly = flags.isOn('print-value-only')
  if (isValueOnly && session.format !== 'simple') {
    throw badArguments('print-value-only is only for `--write-out=simple`')
  }
  const form = { isHex: flags.isOn('hex'), isValueOnly }
  if (session.format === 'simple') {
    await page(session, outputsOf('kvs' in range ? [range] : range, form))
    if ('kvs' in range && isEmptyList(range.kvs))
      await hintAtV2(session, { kind: 'key', key: session.args[0] ?? '' })
  } else session.print(rangeOutput('kvs' in range ? range : await mergeChunks(range), form))
}

export const getCommand: Command<Run> = {
  use: 'get [options] <key> [range_end]',
  short: 'Gets the key or a range of keys',
  flags: [
    textFlag('consistency', 'Linearizable(l) or Serializable(s)', 'l'),
    textFlag('order', 'Order of results; ASCEND or DESCEND (ASCEND by default)'),
    textFlag('sort-by', 'Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION'),
    numberFlag('limit', 'Maximum number of results'),
    switchFlag('prefix', 'Get keys with matching prefix'),
    switchFlag(
      'from-key',
      'Get keys that are greater than or equal to the given key using byte compare',
    ),
    numberFlag('rev', 'Specify the kv revision'),
    switchFlag('keys-only', 'Get only the keys'),
    switchFlag('count-only', 'Get only the count'),
    numberFlag('min-create-rev', 'Minimum create revision'),
    numberFlag('max-create-rev', 'Maximum create revision'),
    numberFlag('min-mod-rev', 'Minimum modification revision'),
    numberFlag('max-mod-rev', 'Maximum modification revision'),
    switchFlag('stream', 'Use the RangeStream RPC'),
    switchFlag('print-value-only', 'Only write values when using the "simple" output format'),
  ],
  run,
}
