import { readFileSync } from 'node:fs'
import { failureText } from '../../../base/failure-text.js'
import { numberFlag, textFlag, textsFlag } from '../../../cli/flag.js'
import { keyPath, requestKey } from '../../../client/v2/keys.js'
import type { TreeNode } from '../../../core/v2store/node.js'
import { parseStore } from '../../../core/v2store/store-json.js'
import { usageFailure, V2_EXIT, type V2Command, V2Exit, type V2Session } from './command.js'
import { connect, failureLines } from './connect.js'

/** Shorter TTLs are raised to this, so that keys outlive the import. */
const TTL_S_MIN = 300
const CLIENTS_MAX = 1000

/** Root of the tree in a snapshot of etcd 0.4 or 2.x. */
function readTree(path: string): TreeNode {
  if (path === '') throw usageFailure('no snapshot file provided (use --snap)')
  let state: Uint8Array
  try {
    state = readFileSync(path)
  } catch (error) {
    throw usageFailure(`cannot read snapshot file ${path}: ${failureText(error)}`)
  }
  const parsed = parseStore(state)
  if (parsed.kind === 'parsed') return parsed.contents.root
  throw usageFailure(`cannot recover the snapshot file: ${parsed.reason}`)
}

interface Entry {
  readonly path: string
  readonly value: string
  /** undefined = it never expires. */
  readonly ttlS: number | undefined
}

/** The keys under `node`. Hidden keys, which start with `_`, must be requested with --hidden. */
function entriesBelow(node: TreeNode, nowMs: number): readonly Entry[] {
  const found: Entry[] = []
  const rest = [node]
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    const { path, value, expiry, children } = next
    const leftS =
      expiry === undefined ? undefined : Number(expiry.ns / 1_000_000_000n) - nowMs / 1000
    if (leftS !== undefined && leftS <= 0) continue
    if (children === undefined) {
      const ttlS = leftS === undefined ? undefined : Math.max(Math.ceil(leftS), TTL_S_MIN)
      found.push({ path, value, ttlS })
    } else {
      for (const [name, child] of children) if (!name.startsWith('_')) rest.push(child)
    }
  }
  return found
}

function nodeAt(root: TreeNode, path: string): TreeNode {
  let node: TreeNode | undefined = root
  for (const name of path.split('/').filter((part) => part !== '')) node = node?.children?.get(name)
  if (node === undefined) throw usageFailure(`the snapshot has no ${path}`)
  return node
}

async function importSnapshot(session: V2Session): Promise<void> {
  const { console, values } = session
  const file = values.text('snap')
  const root = readTree(file)
  const clients = Math.min(Math.max(values.number('c'), 1), CLIENTS_MAX)
  const nowMs = Date.now()
  const entries = [root, ...values.list('hidden').map((path) => nodeAt(root, path))].flatMap(
    (node) => entriesBelow(node, nowMs),
  )
  const client = await connect(session)
  console.out(`starting to import snapshot ${file} with ${clients} clients\n`)
  const left = entries.values()
  const copy = async (): Promise<void> => {
    for (const { path, value, ttlS } of left) {
      const body = { value, ...(ttlS === undefined ? {} : { ttl: String(ttlS) }) }
      await requestKey(client, { method: 'PUT', path: keyPath(path), body })
    }
  }
  try {
    await Promise.all(Array.from({ length: clients }, copy))
  } catch (error) {
    throw new V2Exit(V2_EXIT.serverError, failureLines(error))
  }
  console.out(`finished importing ${entries.length} keys\n`)
}

/**
 * Hidden from help: etcdctl 2.3 has this command, but the help follows etcdctl 3.4, which does not.
 */
export const importCommand: V2Command = {
  use: 'import [arguments...]',
  short: 'import a snapshot to a cluster',
  flags: [
    textFlag('snap', 'Path to the valid etcd 0.4.x snapshot.'),
    textsFlag('hidden', 'Hidden key spaces to import from snapshot'),
    numberFlag('c', 'Number of concurrent clients to import the data', 10),
  ],
  isHidden: true,
  run: importSnapshot,
}
