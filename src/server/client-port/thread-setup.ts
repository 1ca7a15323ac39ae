/**
 * Connects the client threads to the client port: their number, their services and their reports.
 */

import type { Socket } from 'node:net'
import { totalmem } from 'node:os'
import type { Duplex } from 'node:stream'
import type { Metrics } from '../../api/ops/metrics.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { ClientTable } from '../../net/clients/client-table.js'
import type { CallMemory } from '../../net/grpc/call-memory.js'
import type { Http2Limits } from '../../net/http2/limits.js'
import { IS_LINUX, IS_WINDOWS } from '../../platform/operating-system.js'
import { cpuCount } from '../../platform/process/cpu-count.js'
import { openFilesMax } from '../../platform/process/open-files.js'
import { RejectionLog } from '../../platform/tls/rejection-log.js'
import type { Log } from '../../ports/log.js'
import type { RpcMethod } from '../../ports/rpc.js'
import { isRuntimeTuningEnabled } from '../../runtime/tuning.js'
import type { ConnectionLimit } from '../listeners/connection-limit.js'
import type { ConnectionMemory } from '../listeners/connection-memory.js'
import { warnOfLimits } from '../listeners/limit-warning.js'
import { memoryLimit } from '../memory/memory-limit.js'
import type { Identities } from '../tls/identities.js'
import type { ThreadService } from '../workers/client-thread-handle.js'
import type { ClientThreads } from '../workers/client-threads.js'
import {
  automaticThreadCount,
  THREAD_DESCRIPTORS,
  threadCountWithin,
} from '../workers/thread-count.js'
import type { FromThread } from '../workers/thread-messages.js'

interface ThreadServiceOptions {
  readonly log: Log
  readonly methods: readonly RpcMethod[]
  readonly identities: Identities
  readonly limit: ConnectionLimit | undefined
  readonly connections: ConnectionMemory
  readonly clients: ClientTable
  readonly memory: CallMemory
  readonly receiveBytesMax: number
  readonly http2Limits: Partial<Http2Limits>
  readonly drainMemory: SharedArrayBuffer | undefined
  readonly slowMs: number
  readonly onSlow: (path: string, tookMs: number, remoteAddress: string) => void
  readonly onError: (error: unknown) => void
  /** Undefined if this port serves no HTTP endpoints. */
  readonly pages:
    | {
        readonly http1: (socket: Socket) => void
        /** Serves one non-gRPC request of an HTTP/2 connection. */
        readonly exchange: (socket: Duplex) => void
      }
    | undefined
}

/**
 * Creates the threads of `--client-threads`; undefined if there are none. Their descriptors are
 * deducted from `limit`. If the limit is too low for all of them, fewer run.
 */
export async function createClientThreads(
  config: ServerConfig,
  log: Log,
  limit: ConnectionLimit | undefined,
): Promise<ClientThreads | undefined> {
  // Passing a socket to a thread needs undocumented Node.js APIs.
  if (!isRuntimeTuningEnabled()) {
    if (config.clientThreads !== 0) {
      log.warn('--client-threads is ignored: --runtime-tuning is false')
    }
    return undefined
  }
  if (IS_WINDOWS && config.clientThreads > 0) {
    log.warn('--client-threads is ignored: Node.js cannot pass sockets to threads on Windows')
    return undefined
  }
  const wanted = config.clientThreads < 0 ? threadsThatFit(config) : config.clientThreads
  const count = limit === undefined ? wanted : Math.min(wanted, threadCountWithin(limit.max))
  if (count < wanted) {
    log.warn('the open-file limit is too low for --client-threads; raise it to run all threads', {
      'client-threads': wanted,
      'client-threads-running': count,
    })
  }
  limit?.reserve(count * THREAD_DESCRIPTORS)
  if (count === 0) return undefined
  const { ClientThreads } = await import('../workers/client-threads.js')
  return new ClientThreads({ count, log, memoryLimitBytes: config.memoryLimitBytes })
}

/** Publishes how many threads run, and how many could. `etcdctl doctor` compares them. */
export function feedThreadMetrics(
  metrics: Metrics,
  config: ServerConfig,
  threads: ClientThreads | undefined,
): void {
  metrics.onScrape(() => {
    metrics.set('etcd_server_client_threads', threads?.running.length ?? 0)
    metrics.set('etcd_server_client_threads_automatic', threadsThatFit(config))
  })
}

function threadsThatFit({ memoryLimitBytes }: ServerConfig): number {
  // Handing sockets to threads has been tested only on Linux.
  if (!IS_LINUX || !isRuntimeTuningEnabled()) return 0
  return automaticThreadCount({
    processors: cpuCount(),
    memoryBytes: memoryLimit(memoryLimitBytes) ?? totalmem(),
    files: openFilesMax(),
  })
}

export function threadService(port: ThreadServiceOptions): ThreadService {
  const { identities, limit, log, methods, onError, pages, receiveBytesMax, slowMs } = port
  const rejections = new RejectionLog(log, 'client')
  const warn = warnOfLimits(log)
  const onReport = (message: FromThread): void => {
    if (message.kind === 'log') log[message.level](message.message, message.fields)
    else if (message.kind === 'rejected') rejections.add(message.caller)
    else if (message.kind === 'limit') warn(message.end)
  }
  const { log: _, ...tls } = identities.client?.options ?? { log: undefined }
  return {
    settings: {
      methods: methods.map(({ path, kind, isUnbounded }) => ({ path, kind, isUnbounded })),
      receiveBytesMax,
      http2Limits: port.http2Limits,
      drainMemory: port.drainMemory,
      slowMs,
      tls: 'certFile' in tls ? tls : undefined,
      hasPages: pages !== undefined,
    },
    methods,
    memory: port.memory,
    clients: port.clients,
    limit: {
      add: () => {
        limit?.add()
        port.connections.add()
      },
      remove: () => {
        limit?.remove()
        port.connections.remove()
      },
    },
    onReport,
    onError,
    onSlow: port.onSlow,
    onTunnel: (end, { isExchange }) => {
      if (isExchange) pages?.exchange(end)
      // A tunnel implements every part of Socket that the HTTP server uses.
      else pages?.http1(end as Duplex as Socket)
    },
  }
}
