/** Commands that read and write keys. */

import { type Flag, numberFlag, switchFlag, textFlag } from '../../../cli/flag.js'
import {
  type ClusterClient,
  type V2HttpRequest,
  V2Rejection,
} from '../../../client/v2/cluster-client.js'
import {
  KEY_NOT_FOUND,
  type KeyNode,
  type KeyResponse,
  keyPath,
  requestKey,
} from '../../../client/v2/keys.js'
import { usageFailure, V2_EXIT, type V2Command, V2Exit, type V2Session } from './command.js'
import { connect, connectAsGiven, failureLines, tlsFilesOf } from './connect.js'
import { responseJson } from './response-json.js'

const TTL: Flag = numberFlag('ttl', 'key time-to-live in seconds')
const SORT: Flag = switchFlag('sort', 'returns result in sorted order')
const QUORUM: Flag = switchFlag('quorum, q', 'require quorum for get request')

/** Prints a response in the `--output` format. */
export function printResponse({ console, global }: V2Session, response: KeyResponse): void {
  const { action, node, prevNode, index } = response
  const { key = '', value = '', createdIndex = 0, modifiedIndex = 0, ttl = 0 } = node
  const format = global.text('output')
  const isDeleted = action === 'delete'
  const previous = `PrevNode.Value: ${prevNode?.value ?? ''}\n`
  switch (format) {
    case 'simple':
      console.out(isDeleted ? previous : `${value}\n`)
      return
    case 'extended':
      console.out(
        `Key: ${key}\nCreated-Index: ${createdIndex}\n` +
          `Modified-Index: ${modifiedIndex}\n${prevNode === undefined ? '' : previous}` +
          `TTL: ${ttl}\nIndex: ${index}\n${isDeleted ? '' : `\n${value}\n`}`,
      )
      return
    case 'json':
      console.out(`${responseJson(response)}\n`)
      return
    default:
      console.err(`Unsupported output format: ${format}\n`)
  }
}

export function firstArgument({ args }: V2Session): string {
  const [key] = args
  if (key === undefined) throw usageFailure('Error:  key required')
  return key
}

async function valueFor({ args, console }: V2Session): Promise<string> {
  const value = args[1] ?? (await console.readAll())
  if (args[1] === undefined && value === '') throw usageFailure('Error:  value required')
  return value
}

async function ask(session: V2Session, what: V2HttpRequest): Promise<KeyResponse> {
  const client = await connect(session)
  try {
    return await requestKey(client, what)
  } catch (error) {
    const isMissing = error instanceof V2Rejection && error.code === KEY_NOT_FOUND
    const hint = isMissing && what.method === 'GET' ? await hintFor(session, client) : ''
    throw new V2Exit(V2_EXIT.serverError, failureLines(error) + hint)
  }
}

/** In a terminal, returns a hint if the v3 API has the missing key. */
async function hintFor(session: V2Session, client: ClusterClient): Promise<string> {
  if (!session.console.isTerminal) return ''
  const { hintAtV3 } = await import('../session/other-api-hints.js')
  const { endpoints, credentials: { username: user, password } = {} } = client
  return hintAtV3({ endpoints, tls: tlsFilesOf(session), user, password }, session.args[0] ?? '')
}

const ttlOf = ({ values }: V2Session): Readonly<Record<string, string>> => {
  const ttl = values.number('ttl')
  return ttl > 0 ? { ttl: String(ttl) } : {}
}

const query = (session: V2Session, isRecursive: boolean) => ({
  quorum: String(session.values.isOn('quorum')),
  recursive: String(isRecursive),
  sorted: String(session.values.isOn('sort')),
})

async function get(session: V2Session): Promise<void> {
  const path = keyPath(firstArgument(session))
  const response = await ask(session, { method: 'GET', path, query: query(session, false) })
  if (response.node.dir === true) throw usageFailure(`${response.node.key}: is a directory`)
  printResponse(session, response)
}

async function list(session: V2Session): Promise<void> {
  const { args, console, global, values } = session
  const path = keyPath(args[0] ?? '/')
  const asked = { method: 'GET', path, query: query(session, values.isOn('recursive')) } as const
  const response = await ask(session, asked)
  if (global.text('output') !== 'simple') {
    printResponse(session, response)
    return
  }
  const { dir = false, key: own = '' } = response.node
  const lines: string[] = dir ? [] : [own]
  const add = ({ key = '', dir: isDirectory = false, nodes }: KeyNode): void => {
    lines.push(isDirectory && values.isOn('p') ? `${key}/` : key)
    nodes?.forEach(add)
  }
  response.node.nodes?.forEach(add)
  if (lines.length === 0) console.err(await hintFor(session, await connectAsGiven(session)))
  console.out(lines.map((line) => `${line}\n`).join(''))
}

/** Writes a value under conditions such as `prevExist`. */
function writeValue(conditions: (session: V2Session) => Readonly<Record<string, string>>) {
  return async (session: V2Session): Promise<void> => {
    const path = keyPath(firstArgument(session))
    const body = { value: await valueFor(session), ...ttlOf(session) }
    const asked = conditions(session)
    const isOneShot = asked.prevExist === 'false'
    const response = await ask(session, { method: 'PUT', path, query: asked, body, isOneShot })
    printResponse(session, response)
  }
}

/** The conditions in the flags `PREFIX-value` and `PREFIX-index`. */
function comparisons({ values }: V2Session, prefix: string): Readonly<Record<string, string>> {
  const [value, index] = [values.text(`${prefix}-value`), values.number(`${prefix}-index`)]
  return {
    ...(value === '' ? {} : { prevValue: value }),
    ...(index === 0 ? {} : { prevIndex: String(index) }),
  }
}

async function make(session: V2Session): Promise<void> {
  if (!session.values.isOn('in-order')) {
    await writeValue(() => ({ prevExist: 'false' }))(session)
    return
  }
  const path = keyPath(firstArgument(session))
  const body = { value: await valueFor(session), ...ttlOf(session) }
  printResponse(session, await ask(session, { method: 'POST', path, body }))
}

/** Creates or updates a directory. */
const writeDirectory =
  (prevExist: 'true' | 'false' | undefined) =>
  async (session: V2Session): Promise<void> => {
    const path = keyPath(firstArgument(session))
    const response = await ask(session, {
      method: 'PUT',
      path,
      body: ttlOf(session),
      isOneShot: prevExist === 'false',
      query: { dir: 'true', ...(prevExist === undefined ? {} : { prevExist }) },
    })
    if (session.global.text('output') !== 'simple') printResponse(session, response)
  }

async function remove(session: V2Session, conditions: Readonly<Record<string, string>>) {
  const path = keyPath(firstArgument(session))
  const asked: V2HttpRequest = { method: 'DELETE', path, query: conditions, isOneShot: true }
  const response = await ask(session, asked)
  const isSilent = response.node.dir && session.global.text('output') === 'simple'
  if (!isSilent) printResponse(session, response)
}

function removeConditions(session: V2Session): Readonly<Record<string, string>> {
  const { values } = session
  return {
    ...comparisons(session, 'with'),
    ...(values.isOn('dir') ? { dir: 'true' } : {}),
    ...(values.isOn('recursive') ? { recursive: 'true' } : {}),
  }
}

export const makeCommands: readonly V2Command[] = [
  {
    use: 'mk <key> <value>',
    short: 'make a new key with a given value',
    flags: [switchFlag('in-order', 'create in-order key under directory <key>'), TTL],
    run: make,
  },
  {
    use: 'mkdir <key>',
    short: 'make a new directory',
    flags: [TTL],
    run: writeDirectory('false'),
  },
  {
    use: 'rm <key>',
    short: 'remove a key or a directory',
    flags: [
      switchFlag('dir', 'removes the key if it is an empty directory or a key-value pair'),
      switchFlag('recursive, r', 'removes the key and all child keys(if it is a directory)'),
      textFlag('with-value', 'previous value'),
      numberFlag('with-index', 'previous index'),
    ],
    run: (session) => remove(session, removeConditions(session)),
  },
  {
    use: 'rmdir <key>',
    short: 'removes the key if it is an empty directory or a key-value pair',
    run: (session) => remove(session, { dir: 'true' }),
  },
  {
    use: 'get <key>',
    short: 'retrieve the value of a key',
    flags: [SORT, QUORUM],
    run: get,
  },
  {
    use: 'ls [key]',
    short: 'retrieve a directory',
    flags: [
      SORT,
      switchFlag('recursive, r', 'returns all key names recursively for the given path'),
      switchFlag('p', 'append slash (/) to directories'),
      QUORUM,
    ],
    run: list,
  },
  {
    use: 'set <key> <value>',
    short: 'set the value of a key',
    long:
      'Set sets the value of a key.\n\n' +
      "   When <value> begins with '-', <value> is interpreted as a flag.\n" +
      "   Insert '--' for workaround:\n\n   $ set -- <key> <value>",
    flags: [
      TTL,
      textFlag('swap-with-value', 'previous value'),
      numberFlag('swap-with-index', 'previous index'),
    ],
    run: writeValue((session) => comparisons(session, 'swap-with')),
  },
  {
    use: 'setdir <key>',
    short: 'create a new directory or update an existing directory TTL',
    flags: [TTL],
    run: writeDirectory(undefined),
  },
  {
    use: 'update <key> <value>',
    short: 'update an existing key with a given value',
    flags: [TTL],
    run: writeValue(() => ({ prevExist: 'true' })),
  },
  {
    use: 'updatedir <key> <value>',
    short: 'update an existing directory',
    flags: [TTL],
    run: writeDirectory('true'),
  },
]
