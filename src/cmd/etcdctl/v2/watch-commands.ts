/** The `watch` and `exec-watch` commands. */
import { type Flag, numberFlag, switchFlag } from '../../../cli/flag.js'
import { type KeyResponse, keyPath, nextEvent } from '../../../client/v2/keys.js'
import { runChild } from '../session/child-process.js'
import type { Environment } from '../session/environment.js'
import { usageFailure, V2_EXIT, type V2Command, V2Exit, type V2Session } from './command.js'
import { connect, failureLines } from './connect.js'
import { firstArgument, printResponse } from './key-commands.js'

const AFTER: Flag = numberFlag('after-index', 'watch after the given index')

/** Passes each event of a key to `take` until that returns `last`. */
async function follow(
  session: V2Session,
  key: string,
  take: (event: KeyResponse) => 'more' | 'last',
): Promise<void> {
  const client = await connect(session)
  process.once('SIGINT', () => process.exit(V2_EXIT.ok))
  const after = session.values.number('after-index')
  const recursive = session.values.isOn('recursive')
  const path = keyPath(key)
  let index = after > 0 ? after + 1 : 0
  try {
    for (let next: 'more' | 'last' = 'more'; next === 'more'; ) {
      const event = await nextEvent(client, { path, index, recursive })
      index = (event.node.modifiedIndex ?? 0) + 1
      next = take(event)
    }
  } catch (error) {
    throw new V2Exit(V2_EXIT.serverError, failureLines(error))
  }
}

async function watch(session: V2Session): Promise<void> {
  const { console, values } = session
  await follow(session, firstArgument(session), (event) => {
    if (event.node.dir === true) return 'more'
    if (values.isOn('recursive')) console.out(`[${event.action}] ${event.node.key}\n`)
    printResponse(session, event)
    return values.isOn('forever') ? 'more' : 'last'
  })
}

async function execWatch(session: V2Session): Promise<void> {
  const { args, console, environment } = session
  const [key, ...command] = args
  const [program, ...rest] = command[0] === '--' ? command.slice(1) : command
  if (key === undefined || program === undefined) {
    throw usageFailure('Error:  key and command to exec required')
  }
  await follow(session, key, ({ action, node }) => {
    if (node.dir === true) {
      console.err(`Ignored dir ${node.key} change\n`)
      return 'more'
    }
    // As in etcd 3.4, the command does not inherit the choice of the API.
    const variables = ({ ETCDCTL_API: _api, ...inherited }: Environment): Environment => ({
      ...inherited,
      ETCD_WATCH_ACTION: action,
      ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex ?? 0),
      ETCD_WATCH_KEY: node.key ?? '',
      ETCD_WATCH_VALUE: node.value ?? '',
    })
    void runChild([program, ...rest], { environment, variables }).then((failure) => {
      if (failure === undefined || failure.exitCode !== undefined) return
      console.err(`exec: "${program}": executable file not found in $PATH`)
      process.exit(V2_EXIT.badArguments)
    })
    return 'more'
  })
}

export const watchCommands: readonly V2Command[] = [
  {
    use: 'watch <key>',
    short: 'watch a key for changes',
    flags: [
      switchFlag('forever, f', 'forever watch a key until CTRL+C'),
      AFTER,
      switchFlag('recursive, r', 'returns all values for key and child keys'),
    ],
    run: watch,
  },
  {
    use: 'exec-watch <key> <command> [args...]',
    short: 'watch a key for changes and exec an executable',
    flags: [AFTER, switchFlag('recursive, r', 'watch all values for key and child keys')],
    run: execWatch,
  },
]
