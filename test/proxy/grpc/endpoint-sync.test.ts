// Goal: with auto-sync, the proxy follows the cluster to new members and logs that once, and open
// streams continue. Method: two fake members on sockets; the cluster moves from one to the other.

import { type AddressInfo, createServer, type Server } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { GrpcServer } from '../../../src/net/grpc/server.js'
import { bidiStreamMethod, unaryMethod } from '../../../src/net/grpc/typed-methods.js'
import type { StreamCall, UnaryMethod } from '../../../src/ports/rpc.js'
import { GrpcProxy, type GrpcProxyOptions } from '../../../src/proxy/grpc/grpc-proxy.js'
import * as rpc from '../../../src/wire/rpc.js'
import { PlayedCall } from '../../api/v3/played-call.js'

let ends: (() => void)[] = []
afterEach(() => {
  for (const end of ends) end()
  ends = []
})

/** A fake member that serves a changeable member list, and identifies itself by a lease id. */
async function member(id: bigint, cluster: { urls: string[] }) {
  const watches: StreamCall<unknown>[] = []
  const grpc = new GrpcServer({
    methods: [
      unaryMethod({
        path: '/etcdserverpb.Cluster/MemberList',
        request: rpc.MemberListRequest,
        response: rpc.MemberListResponse as never,
        handle: (_, call) => call.reply({ members: [{ name: 'm', clientURLs: cluster.urls }] }),
      }),
      unaryMethod({
        path: '/etcdserverpb.Lease/LeaseLeases',
        request: rpc.LeaseLeasesRequest,
        response: rpc.LeaseLeasesResponse as never,
        handle: (_, call) => call.reply({ leases: [{ ID: id }] }),
      }),
      bidiStreamMethod({
        path: '/etcdserverpb.Watch/Watch',
        request: rpc.WatchRequest,
        response: rpc.WatchResponse as never,
        handle: (call) => {
          watches.push(call as StreamCall<unknown>)
          return { onRequest: () => undefined, onRequestsEnd: () => undefined }
        },
      }),
    ],
  })
  const server: Server = createServer((socket) => grpc.handleConnection(socket))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  ends.push(() => {
    grpc.close()
    server.close()
  })
  return { url: `127.0.0.1:${(server.address() as AddressInfo).port}`, watches }
}

test('calls go to the current members of the cluster', async () => {
  const cluster = { urls: [] as string[] }
  const [old, next] = [await member(1n, cluster), await member(2n, cluster)]
  cluster.urls = [old.url]
  const said: [string, unknown][] = []
  const log = { info: (message: string, fields: unknown) => said.push([message, fields]) }
  const proxy = new GrpcProxy({
    cluster: { endpoints: [old.url] },
    namespace: new Uint8Array(0),
    leasingPrefix: new Uint8Array(0),
    advertiseUrl: '127.0.0.1:23790',
    resolverPrefix: '',
    syncIntervalMs: 20,
    log,
  } as unknown as GrpcProxyOptions)
  await proxy.start()
  ends.push(() => void proxy.stop())
  const method = proxy.methods.find(({ path }) => path.endsWith('/LeaseLeases'))
  const asked = async (): Promise<bigint | undefined> => {
    const call = new PlayedCall(rpc.LeaseLeasesResponse)
    const { handle } = method as unknown as UnaryMethod<Uint8Array, never>
    handle(new Uint8Array(0), call, new Uint8Array(0))
    await vi.waitFor(() => expect(call.ending).not.toBe(''), { timeout: 10_000 })
    return call.responses[0]?.leases[0]?.ID
  }
  expect(await asked()).toBe(1n)
  await vi.waitFor(() => expect(old.watches).toHaveLength(1), { timeout: 10_000 })

  cluster.urls = [`http://${next.url}`]
  await vi.waitFor(async () => expect(await asked()).toBe(2n), { timeout: 10_000 })
  const fields = { endpoints: [`http://${next.url}`], before: [old.url] }
  expect(said).toEqual([['set etcd endpoints by autoSync', fields]])
  expect(old.watches[0]?.isCancelled).toBe(false)
})
