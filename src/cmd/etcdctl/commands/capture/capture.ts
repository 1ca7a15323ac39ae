/** `etcdctl capture`: records the client requests that members receive. */
import { type FileHandle, open } from 'node:fs/promises'
import { idToHex } from '../../../../base/ids.js'
import { badArguments, CommandFailure, goFailure } from '../../../../cli/command-failure.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import type { CalledMethod } from '../../../../net/grpc/client-channel.js'
import { STATUS } from '../../../../net/grpc/status.js'
import { setTimeout } from '../../../../platform/timers.js'
import { CallsRequest, CallsResponse } from '../../../../wire/capturepb.js'
import type { Encodable } from '../../../../wire/codec.js'
import { clientOf, endpointsOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'
import { untilSignal } from '../../session/signals.js'
import { type CaptureHeader, lineOf } from './file-format.js'
import { KeyAnonymizer } from './key-anonymizer.js'

const CALLS: CalledMethod<Encodable<typeof CallsRequest>, CallsResponse> = {
  path: '/capturepb.Capture/Calls',
  request: CallsRequest,
  response: CallsResponse,
}
/** Readable by the owner only: keys can reveal names. */
const FILE_MODE = 0o600
/** The client numbers of each endpoint start at a multiple of this. */
const CLIENTS_EACH = 1_000_000

const captureFailure = (endpoint: string, error: unknown): CommandFailure => {
  const { status, goText } = ClientError.from(error)
  const why =
    status === STATUS.UNIMPLEMENTED
      ? 'this server does not support capture; only etcd-server does'
      : goText
  return new CommandFailure(`capture at ${endpoint}: ${why}`, undefined, error)
}

interface Counts {
  calls: number
  lost: number
}

/** Records the calls of one member until `signal` is aborted. */
async function captureFrom(
  { client, endpoint, index }: { client: EtcdClient; endpoint: string; index: number },
  {
    file,
    anonymizer,
    counts,
  }: { file: FileHandle; anonymizer: KeyAnonymizer | undefined; counts: Counts },
  signal: AbortSignal,
): Promise<void> {
  const stream = client.stream(CALLS, { signal })
  try {
    await stream.send({})
    await stream.end()
    for await (const { calls, lost } of stream.responses) {
      counts.calls += calls.length
      counts.lost += lost
      const lines = calls.map((call) => {
        const line = lineOf(call, anonymizer)
        return `${JSON.stringify({ ...line, client: line.client + index * CLIENTS_EACH })}\n`
      })
      if (lines.length > 0) await file.write(lines.join(''))
    }
  } catch (error) {
    if (!signal.aborted) throw captureFailure(endpoint, error)
  }
  if (!signal.aborted)
    throw new CommandFailure(`capture at ${endpoint}: the server ended the capture early`)
}

export async function runCapture(session: Session): Promise<void> {
  const [path, ...more] = session.args
  if (path === undefined || more.length > 0) {
    throw badArguments('capture command expects one argument <filename>')
  }
  const endpoints = await endpointsOf(session)
  const clients = await Promise.all(endpoints.map((endpoint) => clientOf(session, endpoint)))
  const { header } = await session.call(METHODS.status, {})
  const isPlain = session.flags.isOn('plain-keys')
  const fileHeader: CaptureHeader = {
    format: 'etcd-capture-1',
    startedAt: new Date().toISOString(),
    clusterId: idToHex(header?.clusterId ?? 0n),
    endpoints,
    keys: isPlain ? 'plain' : 'hashed',
  }
  const file = await open(path, 'wx', FILE_MODE).catch((error: unknown) => {
    throw goFailure('open', path, error)
  })
  const counts: Counts = { calls: 0, lost: 0 }
  const target = { file, anonymizer: isPlain ? undefined : new KeyAnonymizer(), counts }
  try {
    await file.write(`${JSON.stringify(fileHeader)}\n`)
    await untilSignal(async (asked) => {
      const stop = new AbortController()
      const timer = setTimeout(() => stop.abort(), session.flags.number('for'))
      const signal = AbortSignal.any([asked, stop.signal])
      try {
        await Promise.all(
          endpoints.map((endpoint, index) => {
            const client = clients[index]
            return client && captureFrom({ client, endpoint, index }, target, signal)
          }),
        )
      } finally {
        clearTimeout(timer)
        stop.abort()
      }
    })
  } finally {
    await file.close()
  }
  const missing = counts.lost === 0 ? '' : `, dropped ${counts.lost} more that arrived too fast`
  session.console.out(`Captured ${counts.calls} calls in ${path}${missing}\n`)
}
