import { keyText } from '../../../base/format/key-text.js'
import { visibleText } from '../../../base/format/visible-text.js'
import { openEntry } from '../../../wire/raft-envelope.js'
import type { Entry } from '../../../wire/raftpb.js'
import type { TxnRequest } from '../../../wire/rpc.js'

/** Longer keys are truncated. */
const KEY_MAX = 60

const writesOf = ({ success, failure }: TxnRequest): readonly string[] =>
  [...success, ...failure].flatMap(({ requestPut, requestDeleteRange }) => [
    ...(requestPut === undefined ? [] : [`put ${keyText(requestPut.key, KEY_MAX)}`]),
    ...(requestDeleteRange === undefined
      ? []
      : [`delete ${keyText(requestDeleteRange.key, KEY_MAX)}`]),
  ])

/** A short description of an entry. Undefined for entries whose loss users would not notice. */
export function entryText(entry: Entry): string | undefined {
  if (entry.type !== 'EntryNormal') return 'a membership change'
  const opened = openEntry(entry.data)
  if (opened.kind === 'noop') return undefined
  if (opened.kind === 'unknown') return 'a request of a later version'
  if (opened.kind === 'v2') {
    const { Method, Path } = opened.request
    const isOfCluster = Path.startsWith('/0/') || Method === 'SYNC'
    return isOfCluster ? undefined : visibleText(`v2 ${Method} ${Path.replace(/^\/1/, '')}`)
  }
  const { operation, request } = opened
  switch (operation) {
    case 'put':
      return `put ${keyText(request.key, KEY_MAX)}`
    case 'deleteRange':
      return `delete ${keyText(request.key, KEY_MAX)}${request.rangeEnd.length > 0 ? ' and on' : ''}`
    case 'txn':
      return writesOf(request).join(' and ') || undefined
    case 'clusterVersionSet':
    case 'clusterMemberAttrSet':
    case 'leaseCheckpoint':
      return undefined
    default:
      return operation.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
  }
}
