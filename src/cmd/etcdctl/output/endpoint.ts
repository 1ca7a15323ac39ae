import { quoteGo } from '../../../base/format/go-json.js'
import { humanSize } from '../../../base/format/human-size.js'
import { idToHex } from '../../../base/ids.js'
import { fieldLine, type Printable } from '../../../cli/printable.js'
import type { Table } from '../../../cli/table.js'
import { HashKVResponse, StatusResponse } from '../../../wire/rpc.js'
import type { EndpointResponse } from '../session/each-endpoint.js'
import { headerFields, quotedLine } from './fields.js'
import { structJson } from './go-struct-json.js'

export interface Health {
  readonly endpoint: string
  /** A duration in Go's format. */
  readonly took: string
  /** Empty if the endpoint is healthy. */
  readonly error: string
}

const commaLines = ({ rows }: Table): string => rows.map((row) => `${row.join(', ')}\n`).join('')

/** The simple format omits unhealthy endpoints, which are reported on standard error. */
export const healthOutput = (found: readonly Health[]): Printable => ({
  simple: () =>
    found
      .filter(({ error }) => error === '')
      .map(
        ({ endpoint, took }) =>
          `${endpoint} is healthy: successfully committed proposal: took = ${took}\n`,
      )
      .join(''),
  fields: () =>
    found
      .map(
        ({ endpoint, took, error }) =>
          quotedLine('Endpoint', endpoint) +
          fieldLine('Health', error === '') +
          fieldLine('Took', took) +
          fieldLine('Error', error) +
          '\n',
      )
      .join(''),
  json: () => {
    const items = found.map(({ endpoint, took, error }) => {
      const why = error === '' ? '' : `,"error":${quoteGo(error)}`
      return `{"endpoint":${quoteGo(endpoint)},"health":${error === ''},"took":${quoteGo(took)}${why}}`
    })
    return `[${items.join(',')}]\n`
  },
  table: () => ({
    header: ['endpoint', 'health', 'took', 'error'],
    rows: found.map(({ endpoint, took, error }) => [endpoint, String(error === ''), took, error]),
  }),
})

type Statuses = readonly EndpointResponse<StatusResponse>[]

/** The unused share of the backend, in whole percent. */
const unusedPercent = ({ dbSize, dbSizeInUse }: StatusResponse): number =>
  dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize)

const statusTable = (answers: Statuses): Table => ({
  header: [
    'endpoint',
    'ID',
    'version',
    'storage version',
    'db size',
    'in use',
    'percentage not in use',
    'quota',
    'is leader',
    'is learner',
    'raft term',
    'raft index',
    'raft applied index',
    'errors',
    'downgrade target version',
    'downgrade enabled',
  ],
  rows: answers.map(({ endpoint, response }) => {
    const { header, version, storageVersion, leader, errors, downgradeInfo } = response
    const id = header?.memberId ?? 0n
    return [
      endpoint,
      idToHex(id),
      version,
      storageVersion,
      humanSize(response.dbSize),
      humanSize(response.dbSizeInUse),
      `${unusedPercent(response)}%`,
      humanSize(response.dbSizeQuota),
      String(leader === id),
      String(response.isLearner),
      ...[response.raftTerm, response.raftIndex, response.raftAppliedIndex].map(String),
      errors.join(', '),
      downgradeInfo?.targetVersion ?? '',
      String(downgradeInfo?.enabled ?? false),
    ]
  }),
})

const statusFields = ({ endpoint, response }: Statuses[number], isHex: boolean): string =>
  headerFields(response.header, isHex) +
  quotedLine('Version', response.version) +
  quotedLine('StorageVersion', response.storageVersion) +
  fieldLine('DBSize', response.dbSize) +
  fieldLine('DBSizeInUse', response.dbSizeInUse) +
  fieldLine('DBSizeQuota', response.dbSizeQuota) +
  fieldLine('Leader', response.leader) +
  fieldLine('IsLearner', response.isLearner) +
  fieldLine('RaftIndex', response.raftIndex) +
  fieldLine('RaftAppliedIndex', response.raftAppliedIndex) +
  fieldLine('Errors', `[${response.errors.join(' ')}]`) +
  quotedLine('Endpoint', endpoint) +
  quotedLine('DowngradeTargetVersion', response.downgradeInfo?.targetVersion ?? '') +
  fieldLine('DowngradeEnabled', response.downgradeInfo?.enabled ?? false) +
  '\n'

/** A list with each endpoint, and its response under `name`. */
function responsesJson(
  answers: readonly EndpointResponse<unknown>[],
  name: string,
  table: Parameters<typeof structJson>[0],
): string {
  const items = answers.map(
    ({ endpoint, response }) =>
      `{"Endpoint":${quoteGo(endpoint)},"${name}":${structJson(table, response)}}`,
  )
  return `[${items.join(',')}]\n`
}

export const statusesOutput = (answers: Statuses): Printable => ({
  simple: () => commaLines(statusTable(answers)),
  fields: (isHex) => answers.map((answer) => statusFields(answer, isHex)).join(''),
  json: () => responsesJson(answers, 'Status', StatusResponse),
  table: () => statusTable(answers),
})

type Hashes = readonly EndpointResponse<HashKVResponse>[]

const hashTable = (answers: Hashes): Table => ({
  header: ['endpoint', 'hash', 'hash_revision'],
  rows: answers.map(({ endpoint, response }) => [
    endpoint,
    String(response.hash),
    String(response.hashRevision),
  ]),
})

export const hashesOutput = (answers: Hashes): Printable => ({
  simple: () => commaLines(hashTable(answers)),
  fields: (isHex) =>
    answers
      .map(
        ({ endpoint, response }) =>
          headerFields(response.header, isHex) +
          quotedLine('Endpoint', endpoint) +
          fieldLine('Hash', response.hash) +
          fieldLine('HashRevision', response.hashRevision) +
          '\n',
      )
      .join(''),
  json: () => responsesJson(answers, 'HashKV', HashKVResponse),
  table: () => hashTable(answers),
})
