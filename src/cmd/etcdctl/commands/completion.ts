import { bytesFromText, textFromBytes } from '../../../base/bytes/byte-text.js'
import { visibleText } from '../../../base/format/visible-text.js'
import { prefixEnd } from '../../../base/prefix-end.js'
import { type Command, commandAt, nameOf } from '../../../cli/command.js'
import type { Candidate } from '../../../cli/completion.js'
import {
  candidateLines,
  candidatesFor,
  completeCommands,
  completionCommand,
} from '../../../cli/completion-commands.js'
import { OUTPUT_FORMATS } from '../../../cli/output-format.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import type { EtcdClient } from '../../../client/client.js'
import { METHODS } from '../../../client/methods.js'
import { RangeRequest } from '../../../wire/rpc.js'
import type { Run } from '../session/session.js'

/** Maximum number of keys to offer, and the timeout for fetching them. */
const KEYS_MAX = 50
const KEYS_TIMEOUT_MS = 1000

const VALUES = {
  'write-out': OUTPUT_FORMATS,
  consistency: ['l', 's'],
  order: ['ASCEND', 'DESCEND'],
  'sort-by': ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  load: ['s', 'm', 'l', 'xl'],
}
/** Commands whose first argument is a key. */
const TAKE_KEYS: ReadonlySet<string> = new Set(['get', 'put', 'del', 'watch'])

async function keysFrom(client: EtcdClient, begun: string): Promise<readonly string[]> {
  const key = bytesFromText(begun)
  const range =
    key.length === 0
      ? { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) }
      : { key, rangeEnd: prefixEnd(key) }
  const request = RangeRequest.create({ ...range, limit: KEYS_MAX, keysOnly: true })
  const { kvs } = await client.call(METHODS.range, request, { timeoutMs: KEYS_TIMEOUT_MS })
  return kvs.map((kv) => textFromBytes(kv.key))
}

/**
 * Candidates for the last word. `clientFor` connects to the cluster that the typed flags select.
 */
export const ctlCandidates = (
  program: Command<Run>,
  words: readonly string[],
  clientFor: (typed: ParsedArgs) => Promise<EtcdClient>,
): Promise<readonly Candidate[]> =>
  candidatesFor(program, words, {
    values: VALUES,
    argumentsOf: async (commandPath, { typed, args, begun }) => {
      const takesKey = commandPath.length === 2 && TAKE_KEYS.has(nameOf(commandAt(commandPath)))
      return takesKey && args.length === 0 ? keysFrom(await clientFor(typed), begun) : []
    },
  })

export const completionCommands: readonly Command<Run>[] = [
  completionCommand<Run>(
    'etcdctl',
    (textFor) =>
      async ({ args, console }) =>
        console.out(textFor(args[0] ?? '')),
  ),
  ...completeCommands<Run>(({ hasHelp }) => async (session) => {
    const clientFor = (typed: ParsedArgs) => session.withWords(typed).client()
    const found = await ctlCandidates(session.program, session.args, clientFor)
    const { console, environment } = session
    // A shell lists candidates as they are, and the protocol has no escapes.
    const visible = found.filter(({ word }) => visibleText(word) === word)
    console.out(candidateLines(visible, { program: 'etcdctl', environment, hasHelp }))
  }),
]
