/** Sends the model's requests to one member, and records them in the history. */
import { revision as toRevision } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import type { KeyValue } from '../../../../src/wire/mvccpb.js'
import * as rpc from '../../../../src/wire/rpc.js'
import type { History, Operation } from '../checks/history.js'
import {
  describeRange,
  describeRows,
  isPrefix,
  type Put,
  type Read,
  type Request,
  type Row,
} from '../checks/model.js'
import { CallError, type CallOptions, type Connection } from './connection.js'
import { encodeValue, nameOfValue } from './values.js'

type Outcome = NonNullable<Operation['outcome']>

export const rowOf = ({ key, value, createRevision, modRevision, version }: KeyValue): Row => ({
  key: Buffer.from(key).toString('latin1'),
  value: version === 0 && value.length === 0 ? '' : nameOfValue(value),
  createRevision,
  modRevision,
  version,
})

/** The `key` and `rangeEnd` of a key or prefix. */
export const rangeOf = (key: string): { key: Buffer; rangeEnd: Buffer } => ({
  key: Buffer.from(key),
  rangeEnd: Buffer.from(isPrefix(key) ? `${key.slice(0, -1)}0` : ''),
})

const putOf = ({ key, value, paddingBytes }: Put): { key: Buffer; value: Buffer } => ({
  key: Buffer.from(key),
  value: encodeValue(value, paddingBytes),
})

const outcomeOf = (header: rpc.ResponseHeader | undefined, response: string): Outcome => ({
  revision: header?.revision ?? 0,
  response,
})

export class RecordingClient {
  readonly member: string
  readonly connection: Connection
  readonly #history: History

  constructor(member: string, connection: Connection, history: History) {
    this.member = member
    this.connection = connection
    this.#history = history
  }

  /** Resolves when the call has succeeded or failed. */
  async send(request: Request, options: CallOptions = {}): Promise<Operation> {
    const operation = this.#history.begin(this.member, request)
    try {
      this.#history.succeed(operation, await this.#call(request, options))
    } catch (error) {
      if (error instanceof CallError) this.#history.fail(operation, error.message)
      else this.#history.report(`invalid response from ${this.member}: ${String(error)}`)
    }
    return operation
  }

  async #call(request: Request, options: CallOptions): Promise<Outcome> {
    const { connection } = this
    if (request.kind === 'read') return this.#read(request, options)
    if (request.kind === 'put') {
      const put = { ...putOf(request), prevKv: true }
      const { header, prevKv } = await connection.call(METHODS.put, put, options)
      return outcomeOf(header, describeRows(prevKv === undefined ? [] : [rowOf(prevKv)]))
    }
    if (request.kind === 'delete') {
      const range = { ...rangeOf(request.key), prevKv: true }
      const response = await connection.call(METHODS.deleteRange, range, options)
      const { header, prevKvs, deleted } = response
      return outcomeOf(header, describeRange(prevKvs.map(rowOf), deleted))
    }
    const guards = request.guard === undefined ? [] : [request.guard]
    const txn = {
      compare: guards.map(({ key, modRevision }) =>
        rpc.Compare.create({
          target: 'MOD',
          result: 'EQUAL',
          key: Buffer.from(key),
          modRevision: toRevision(modRevision),
        }),
      ),
      success: request.puts.map((put) =>
        rpc.RequestOp.create({ requestPut: rpc.PutRequest.create(putOf(put)) }),
      ),
      failure: guards.map(({ key }) =>
        rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create(rangeOf(key)) }),
      ),
    }
    const { header, succeeded, responses } = await connection.call(METHODS.txn, txn, options)
    const { kvs = [], count = 0 } = responses[0]?.responseRange ?? {}
    return outcomeOf(header, succeeded ? 'succeeded' : describeRange(kvs.map(rowOf), count))
  }

  async #read(read: Read, options: CallOptions): Promise<Outcome> {
    const request = {
      ...rangeOf(read.key),
      revision: toRevision(read.revision ?? 0),
      minModRevision: toRevision(read.minModRevision ?? 0),
      limit: read.limit,
      countOnly: read.countOnly,
      serializable: read.serializable,
    }
    const chunks =
      read.isStreamed === true
        ? (await this.connection.collect(METHODS.rangeStream, request, options)).flatMap(
            ({ rangeResponse }) => rangeResponse ?? [],
          )
        : [await this.connection.call(METHODS.range, request, options)]
    const rows = chunks.flatMap(({ kvs }) => kvs.map(rowOf))
    const last = chunks.at(-1)
    return outcomeOf(last?.header, describeRange(rows, last?.count ?? 0))
  }
}
