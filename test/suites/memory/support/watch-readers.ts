/** Watch clients that check gigabytes of events as they arrive, without keeping them. */
import { request } from 'node:http'
import { connect } from 'node:http2'
import { Reader } from '../../../../src/wire/reader.js'
import { type WatchCreateRequest, WatchRequest, WatchResponse } from '../../../../src/wire/rpc.js'

export interface ExpectedWatch {
  readonly request: WatchCreateRequest
  /** The encoded events that have not arrived yet. */
  missing: Buffer
  /** The encoded size of each event. */
  readonly eventBytes: number
  isCreated: boolean
}

/** Opens one stream with all these watches. Returns a function that closes it. */
export type WatchReader = (
  url: string,
  watches: readonly ExpectedWatch[],
  onProblem: (problem: string) => void,
) => () => void

const PREFIX_BYTES = 5
/** More than the fields that precede the events. */
const HEADER_BYTES_MAX = 512
const EVENTS_TAG = 0x5a
const WINDOW_BYTES = 4 << 20

/** Compares every byte of the events. */
export const readOverGrpc: WatchReader = (url, watches, onProblem) => {
  const onError = (error: Error): void => onProblem(error.message)
  const session = connect(url, { settings: { initialWindowSize: WINDOW_BYTES } })
  session.on('error', onError).on('connect', () => session.setLocalWindowSize(WINDOW_BYTES))
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
  })
  stream.on('error', onError).on('trailers', (fields) => onProblem(`${fields['grpc-message']}`))
  for (const watch of watches) {
    const message = WatchRequest.encode({ createRequest: watch.request })
    stream.write(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]))
  }
  let input: Buffer = Buffer.alloc(0)
  let watch = watches[0] as ExpectedWatch
  let eventBytesLeft = 0
  const maybeReadHeader = (): boolean => {
    if (input.length < PREFIX_BYTES) return false
    const length = input.readUInt32BE(1)
    const body = input.subarray(PREFIX_BYTES)
    if (body.length < Math.min(length, HEADER_BYTES_MAX)) return false
    const reader = new Reader(body)
    while (reader.position < length && body[reader.position] !== EVENTS_TAG)
      reader.skip(reader.tag(), length)
    const response = WatchResponse.decode(body.subarray(0, reader.position))
    if (response.canceled) onProblem(response.cancelReason)
    watch = watches[response.watchId] ?? watch
    watch.isCreated = true
    eventBytesLeft = length - reader.position
    input = body.subarray(reader.position)
    return true
  }
  stream.on('data', (chunk: Buffer) => {
    input = input.length === 0 ? chunk : Buffer.concat([input, chunk])
    while (input.length > 0 && (eventBytesLeft > 0 || maybeReadHeader())) {
      const events = input.subarray(0, eventBytesLeft)
      if (!events.equals(watch.missing.subarray(0, events.length))) onProblem('wrong events')
      watch.missing = watch.missing.subarray(events.length)
      eventBytesLeft -= events.length
      input = input.subarray(events.length)
    }
  })
  return () => session.destroy()
}

const DELETION = '"type":"DELETE"'

/** Counts the events. */
export const readOverGateway: WatchReader = (url, watches, onProblem) => {
  const onError = (error: Error): void => onProblem(error.message)
  const call = request(`${url}/v3/watch`, { method: 'POST', agent: false }).on('error', onError)
  for (const watch of watches) {
    const [key, rangeEnd] = [watch.request.key, watch.request.rangeEnd].map((bytes) =>
      Buffer.from(bytes).toString('base64'),
    )
    call.write(JSON.stringify({ createRequest: { ...watch.request, key, rangeEnd } }))
  }
  call.end()
  let line = { start: '', end: '', count: 0 }
  const endLine = (): void => {
    const watch = watches[Number(/"watch_id":"(\d+)"/.exec(line.start)?.[1] ?? 0)] as ExpectedWatch
    const bytes = line.count * watch.eventBytes
    if (/"error"|"canceled"/.test(line.start) || bytes > watch.missing.length) onProblem(line.start)
    watch.isCreated = true
    watch.missing = watch.missing.subarray(bytes)
    line = { start: '', end: '', count: 0 }
  }
  const onText = (chunk: string): void => {
    for (const [at, part] of chunk.split('\n').entries()) {
      if (at > 0) endLine()
      const text = line.end + part
      line.start += part.slice(0, HEADER_BYTES_MAX - line.start.length)
      line.count += text.split(DELETION).length - 1
      line.end = text.slice(1 - DELETION.length)
    }
  }
  call.on('response', (body) => body.setEncoding('latin1').on('error', onError).on('data', onText))
  return () => call.destroy()
}
