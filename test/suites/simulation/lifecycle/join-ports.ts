import { clusterId } from '../../../../src/base/ids.js'
import { ClientError } from '../../../../src/client/client-error.js'
import { encodeMembers } from '../../../../src/core/membership/cluster-member.js'
import type { SilenceReport } from '../../../../src/core/membership/dead-members.js'
import type { JoinClient, JoinPorts } from '../../../../src/join/join-ports.js'
import type { RemoteCluster } from '../../../../src/net/peer/calls/cluster-discovery.js'
import type { Cluster } from '../cluster.js'
import type { SimulatedNode } from '../node.js'
import { servicesOf } from '../workload/services.js'
import { SlowCall } from '../workload/slow-call.js'

/** What a machine's ports respond with. */
export interface Listener {
  readonly node: SimulatedNode
  /** Set while a process without data waits for its cluster. */
  readonly bootstrapStatus: string | undefined
  /** Connections to the client port wait until this is true. */
  readonly isServingClients: boolean
}

const REFUSED = new ClientError({ status: 14, message: 'connection refused', isUnsent: true })
const TIMED_OUT = new ClientError({ status: 4, message: 'context deadline exceeded' })

/** The ports of `--join` for the current process of `from`. Nothing resolves after its exit. */
export function simulatedJoinPorts(
  { network, world }: Cluster,
  from: SimulatedNode,
  listeners: readonly Listener[],
): JoinPorts {
  const { incarnation } = from
  const prng = from.prng.fork(`join/${incarnation}`)
  const request = <Response>(
    url: string,
    timeoutMs: number,
    serve: (to: Listener, respond: (response: Response | ClientError) => void) => void,
  ): Promise<Response | ClientError> =>
    new Promise((resolve) => {
      const cancelTimeout = from.defer(timeoutMs * 1000, () => resolve(TIMED_OUT))
      const to = listeners.find(({ node }) => url.startsWith(`http://${node.name}:`))
      const transmit = (task: (to: Listener) => void): void => {
        world.queue.after(network.delayUs(), () => {
          if (to !== undefined && network.isConnected(from.place, to.node.place)) task(to)
        })
      }
      const respond = (response: Response | ClientError): void =>
        transmit(() =>
          from.run(incarnation, () => {
            cancelTimeout()
            resolve(response)
          }),
        )
      transmit((listener) => {
        const { node } = listener
        if (node.isDown) respond(REFUSED)
        else node.run(node.incarnation, () => serve(listener, respond))
      })
    })
  const connect = (endpoint: string): JoinClient => ({
    call: async <Request, Response>(
      { path }: { readonly path: string },
      sent: Request,
      { timeoutMs }: { readonly timeoutMs: number },
    ): Promise<Response> => {
      const response = await request<unknown>(endpoint, timeoutMs, (to, respond) => {
        if (to.node.peerUrls.includes(endpoint)) respond(REFUSED)
        else if (to.isServingClients) serveCall(to.node, path, sent, respond)
      })
      if (response instanceof ClientError) throw response
      return response as Response
    },
    close: async () => undefined,
  })
  return {
    fetchMembers: async (urls, timeoutMs, onFailure) => {
      for (const url of urls) {
        const found = await request<RemoteCluster>(
          url,
          timeoutMs,
          ({ node: { member } }, respond) => {
            const members = member?.membership.members() ?? []
            if (member === undefined || members.length === 0) respond(REFUSED)
            else respond({ clusterId: member.clusterId, membersJson: encodeMembers(members), url })
          },
        )
        if (!(found instanceof ClientError)) return found
        onFailure?.({ address: url, error: found.message })
      }
      return undefined
    },
    fetchStatus: async (url, timeoutMs) => {
      const status = await request<string>(url, timeoutMs, (to, respond) =>
        respond(to.bootstrapStatus ?? REFUSED),
      )
      return status instanceof ClientError ? undefined : status
    },
    fetchSilences: async ([url = ''], timeoutMs) => {
      const report = await request<SilenceReport>(url, timeoutMs, ({ node }, respond) =>
        respond(node.member?.silenceReport() ?? REFUSED),
      )
      return report instanceof ClientError ? 'silent' : report
    },
    fetchMetrics: async () => undefined,
    connect,
    mayJoin: async () => true,
    drawClusterId: () => clusterId((BigInt(prng.word()) << 32n) | BigInt(prng.word()) | 1n),
    sleep: (ms) => new Promise<void>((resolve) => from.defer(ms * 1000, resolve)),
    monotonicMs: from.nowMs,
  }
}

function serveCall(
  node: SimulatedNode,
  path: string,
  request: unknown,
  respond: (response: unknown) => void,
): void {
  const { member } = node
  if (member === undefined) return
  if (path.endsWith('/Status')) {
    respond({ header: member.header(undefined), leader: member.leaderId })
    return
  }
  const method = servicesOf(node, member).methods.get(path)
  if (method === undefined) throw new Error(`--join calls ${path}, which is not simulated`)
  const call = new SlowCall({
    node,
    method,
    remoteAddress: 'joiner',
    stallUs: () => 0,
    done: ({ failure, messages: [message = new Uint8Array(0)] }) =>
      respond(failure === undefined ? method.response.decode(message) : new ClientError(failure)),
  })
  call.start(method.request.encode(request))
}
