import { ClientError } from '../../client/client-error.js'
import { unaryMethod } from '../../net/grpc/typed-methods.js'
import type { RpcMethod } from '../../ports/rpc.js'
import * as rpc from '../../wire/rpc.js'
import type { KvProxy } from './kv/kv-proxy.js'
import { passUnary } from './pass-through.js'
import type { Registration } from './registration.js'
import { rawMessage } from './upstream/raw-message.js'
import type { Upstream } from './upstream/upstream.js'

const service = (name: string): string => `/etcdserverpb.Cluster/${name}`

interface ClusterProxyOptions {
  readonly upstream: Upstream
  readonly kv: KvProxy
  /** `--advertise-client-url`; '' = clients see the members themselves. */
  readonly advertiseUrl: string
  /** The registry of proxies; undefined = this proxy does not register. */
  readonly registration: Registration | undefined
  readonly hostname: string
}

/** Parses the name and address that a proxy registered. Throws if the value is not JSON. */
function registeredMember(value: Uint8Array): { name: string; address: string } {
  const { Addr, Metadata } = JSON.parse(Buffer.from(value).toString('utf8')) as {
    readonly Addr?: unknown
    readonly Metadata?: unknown
  }
  const { name } = JSON.parse(String(Metadata)) as { readonly name?: unknown }
  return { name: typeof name === 'string' ? name : '', address: String(Addr) }
}

/** Responds to MemberList with the registered proxies instead of the members. */
async function listMembers(options: ClusterProxyOptions): Promise<Uint8Array> {
  const { kv, registration, advertiseUrl, hostname } = options
  const found: { name: string; address: string }[] = []
  if (registration !== undefined) {
    const request = rpc.RangeRequest.create(registration.range)
    const { kvs } = rpc.RangeResponse.decode(await kv.range(request, undefined))
    for (const { value } of kvs) found.push(registeredMember(value))
  }
  const shown = found.length > 0 ? found : [{ name: hostname, address: advertiseUrl }]
  return rpc.MemberListResponse.encode({
    members: shown.map(({ name, address }) => rpc.Member.create({ name, clientURLs: [address] })),
  })
}

/** The methods of the Cluster service that the proxy implements itself. */
export function clusterProxyMethods(options: ClusterProxyOptions): RpcMethod[] {
  const { upstream, advertiseUrl } = options
  return [
    advertiseUrl === ''
      ? passUnary(upstream, service('MemberList'))
      : unaryMethod<Uint8Array, Uint8Array>({
          path: service('MemberList'),
          request: rawMessage,
          response: rawMessage,
          handle: (_request, call) => {
            listMembers(options).then(
              (response) => call.reply(response),
              (error) => call.fail(ClientError.from(error)),
            )
          },
        }),
    unaryMethod<Uint8Array, Uint8Array>({
      path: service('MemberPromote'),
      request: rawMessage,
      response: rawMessage,
      handle: (_request, call) => call.fail({ status: 2, message: 'not implemented' }),
    }),
  ]
}
