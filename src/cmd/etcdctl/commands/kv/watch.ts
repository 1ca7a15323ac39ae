import { bytesFromText, textFromBytes } from '../../../../base/bytes/byte-text.js'
import { revision } from '../../../../base/ids.js'
import { prefixEnd } from '../../../../base/prefix-end.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { type FlagValues, numberFlag, switchFlag } from '../../../../cli/flag.js'
import { UsageError } from '../../../../cli/flag-parser.js'
import { goQuote, goQuoteList } from '../../../../cli/go-value.js'
import { parseCommandArgs } from '../../../../cli/parse-args.js'
import { ClientError } from '../../../../client/client-error.js'
import type { Watch } from '../../../../client/watch/watch.js'
import { WatchCreateRequest, type WatchResponse } from '../../../../wire/rpc.js'
import { wordsOfLine } from '../../arguments/go-unquote.js'
import {
  parseWatchArguments,
  type WatchArguments,
  watchVariables,
} from '../../arguments/watch-arguments.js'
import { isProgress, watchOutput } from '../../output/watch.js'
import type { Environment } from '../../session/environment.js'
import { blockingErrorHint } from '../../session/error-hints.js'
import { hintDuringWatch } from '../../session/other-api-hints.js'
import type { Run, Session } from '../../session/session.js'

const FLAGS = [
  switchFlag('interactive, i', 'Interactive mode'),
  switchFlag('prefix', 'Watch on a prefix if prefix is set'),
  numberFlag('rev', 'Revision to start watching'),
  switchFlag('prev-kv', 'get the previous key-value pair before the event happens'),
  switchFlag('progress-notify', 'get periodic watch progress notification from server'),
  switchFlag('timestamps', 'Show when each event arrived, in the "simple" output format'),
]

/** Makes a member without a leader cancel the watch instead of going silent. */
const WITH_LEADER = { requireLeader: true }
const NOTHING = new Uint8Array(0)

/** Why the server cancelled a watch, worded as in the Go client. */
function cancelText({ compactRevision, cancelReason }: WatchResponse): string {
  if (compactRevision !== 0 && cancelReason === '')
    return 'etcdserver: mvcc: required revision has been compacted'
  return cancelReason || 'etcdserver: mvcc: required revision is a future revision'
}

/** The watch request, or an error message if the arguments conflict. */
function watchRequestOf(flags: FlagValues, keys: readonly string[]): WatchCreateRequest | string {
  const [first = '', end = ''] = keys
  const isPrefix = flags.isOn('prefix')
  if (keys.length === 2 && isPrefix) {
    return '`range_end` and `--prefix` are mutually exclusive'
  }
  const isAll = isPrefix && first === ''
  const key = isAll ? new Uint8Array(1) : bytesFromText(first)
  return WatchCreateRequest.create({
    key,
    rangeEnd: isAll ? key : isPrefix ? prefixEnd(key) : bytesFromText(end),
    startRevision: revision(flags.number('rev')),
    prevKv: flags.isOn('prev-kv'),
    progressNotify: flags.isOn('progress-notify'),
  })
}

/** Prints a response, and runs the command for each event. */
async function show(
  session: Session,
  response: WatchResponse,
  command: readonly string[],
): Promise<void> {
  const { console, flags } = session
  const { header, events } = response
  if (response.canceled) console.err(`watch was canceled (${cancelText(response)})\n`)
  if (isProgress(response)) console.out(`progress notify: ${header?.revision ?? 0}\n`)
  const arrivedAt = flags.isOn('timestamps') ? new Date() : undefined
  session.print(watchOutput(response, { isHex: flags.isOn('hex'), arrivedAt }))
  if (command.length === 0 || events.length === 0) return
  // Loaded on demand: few watches need it, and it is slow to load.
  const { runChild } = await import('../../session/child-process.js')
  for (const { type, kv } of events) {
    const variables = (inherited: Environment): Environment => ({
      ...inherited,
      ETCD_WATCH_REVISION: String(header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: goQuote(type),
      ETCD_WATCH_KEY: goQuote(textFromBytes(kv?.key ?? NOTHING)),
      ETCD_WATCH_VALUE: goQuote(textFromBytes(kv?.value ?? NOTHING)),
    })
    const failure = await runChild(command, { environment: session.environment, variables })
    if (failure === undefined) continue
    console.err(`command ${goQuoteList(command)} error (${failure.text})\n`)
    throw new CommandFailure('')
  }
}

async function showAll(session: Session, watch: Watch, command: readonly string[]): Promise<void> {
  try {
    for await (const response of watch) await show(session, response, command)
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    if (error.isLogin) throw session.failureOf(error)
    session.console.err(`watch was canceled (${error.goText})\n`)
    const cure = blockingErrorHint(error.goText, session.lastAttempt)
    if (cure !== undefined) session.console.err(`${cure}\n`)
  }
}

/** Parses an interactive `watch …` line, which has the same flags as the command. */
function parseLine(words: readonly string[], variables: readonly string[]) {
  try {
    const read = parseCommandArgs(FLAGS, words)
    const { keys, command } = parseWatchArguments(read, variables)
    return { request: watchRequestOf(read.values, keys), command }
  } catch (error) {
    if (error instanceof UsageError) throw badArguments(error.message)
    throw error
  }
}

/** Reads watches from standard input, and prints the events of all of them. */
async function interact(session: Session, variables: readonly string[]): Promise<void> {
  const { console } = session
  const client = await session.client()
  if (session.flags.text('user') !== '') await session.logIn(client)
  const watches: Watch[] = []
  for (;;) {
    const read = await console.readLine()
    if (read === undefined) {
      throw new CommandFailure('error reading watch request line: EOF', EXIT.invalidInput)
    }
    const line = read.replace(/\n$/, '')
    const [verb, ...words] = wordsOfLine(line) ?? []
    if (verb === undefined) {
      console.err(`Invalid command: ${line} (watch and progress supported)\n`)
    } else if (verb === 'progress') {
      await Promise.all(watches.map((watch) => watch.requestProgress()))
    } else if (verb !== 'watch') {
      console.err(`Invalid command ${line} (only support watch)\n`)
    } else if (words.length === 0 && variables.length === 0) {
      console.err(`Invalid command ${line} (command type or key is not provided)\n`)
    } else {
      const { request, command } = parseLine(words, variables)
      if (typeof request === 'string') console.err(`Invalid command ${line} (${request})\n`)
      else {
        const watch = client.watch(request, WITH_LEADER)
        watches.push(watch)
        showAll(session, watch, command).catch((error: unknown) => session.end(error))
      }
    }
  }
}

async function run(session: Session): Promise<void> {
  const variables = watchVariables(session.environment)
  if (session.flags.isOn('timestamps')) {
    await session.settings()
    if (session.format !== 'simple') {
      throw badArguments('--timestamps is only for `--write-out=simple`')
    }
  }
  if (session.flags.isOn('interactive')) {
    await interact(session, variables)
    return
  }
  const { keys, command }: WatchArguments = parseWatchArguments(session.words, variables)
  const client = await session.client()
  const request = watchRequestOf(session.flags, keys)
  if (typeof request === 'string') throw badArguments(request)
  const watch = client.watch(request, WITH_LEADER)
  await Promise.all([showAll(session, watch, command), hintDuringWatch(session, request)])
  throw new CommandFailure('watch is canceled by the server', EXIT.interrupted)
}

export const watchCommand: Command<Run> = {
  use: 'watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]',
  short: 'Watches events stream on keys or prefixes',
  flags: FLAGS,
  run,
}
