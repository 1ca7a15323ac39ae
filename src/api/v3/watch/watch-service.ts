import type { RpcMethod } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import type { LeaderGuard } from '../leader-guard.js'
import { bidiStream, failureOf, type ServiceContext } from '../method.js'
import { watchPermissions } from './watch-permissions.js'

/** The Watch service. The hub encodes responses itself, once for all watchers. */
export function watchMethods(context: ServiceContext, guard: LeaderGuard): RpcMethod[] {
  return [
    bidiStream<rpc.WatchRequest, Encodable<typeof rpc.WatchResponse>>(
      context,
      '/etcdserverpb.Watch/Watch',
      { request: rpc.WatchRequest, response: rpc.WatchResponse },
      (call) => {
        const stream = context.member.hub.open({ sink: call, ...watchPermissions(context, call) })
        const release = guard.watch(call, () => {
          stream.close()
          call.fail(failureOf('NO_LEADER'))
        })
        context.movableStreams?.addWatch(call, () => {
          const revision = context.member.currentRevision
          // etcd's 3.4 client resumes at the notified revision, and would get its events again.
          for (const watcher of stream.watchers())
            if (watcher.isSyncedAt(revision) && watcher.sentRevision < revision)
              stream.sendProgress(watcher.id)
        })
        call.onCancel(() => {
          release()
          stream.close()
        })
        return {
          onRequest: (request) => {
            if (stream.onRequest(request) === 'taken') return
            release()
            stream.close()
            call.fail(failureOf('TOO_MANY_REQUESTS'))
          },
          // As in etcd, events continue after a half-close, until the client cancels.
          onRequestsEnd: () => undefined,
        }
      },
    ),
  ]
}
