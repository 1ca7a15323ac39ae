import type { Duplex } from 'node:stream'
import { SharedQuantum } from '../../base/scheduling/shared-quantum.js'
import type { RpcFailure } from '../../ports/rpc.js'
import { FlushQueue } from '../http2/framing/flush-queue.js'
import { DEFAULT_HTTP2_LIMITS } from '../http2/limits.js'
import type { Http2Application } from '../http2/server/application.js'
import { Http2Connection } from '../http2/server/connection.js'
import type { StreamConsumer } from '../http2/stream.js'
import { failureTrailersOnly } from './response-headers.js'

const IGNORED: StreamConsumer = { onData() {}, onEnd() {}, onReset() {}, onWritable() {} }

/**
 * Fails every call on a connection with `failure`. `initialBytes` were already read from the
 * socket. The caller must close the connection eventually.
 */
export function rejectCalls(socket: Duplex, initialBytes: Uint8Array, failure: RpcFailure): void {
  const application: Http2Application<undefined> = {
    parseHeaders: () => undefined,
    rejectOversizedHeaders: () => undefined,
    onRequest: (stream) => {
      stream.sendTrailers(failureTrailersOnly(failure))
      return IGNORED
    },
  }
  const connection = new Http2Connection({
    socket,
    application,
    limits: DEFAULT_HTTP2_LIMITS,
    flushQueue: new FlushQueue(),
    quantum: new SharedQuantum(setImmediate),
    nowMs: () => performance.now(),
    onClosed: () => undefined,
    onLimit: () => undefined,
    onError: () => socket.destroy(),
  })
  connection.start(initialBytes)
}
