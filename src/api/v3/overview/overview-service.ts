import type { MemberId } from '../../../base/ids.js'
import { THROTTLES_MAX } from '../../../net/clients/client-throttles.js'
import { STATUS } from '../../../net/grpc/status.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import {
  ClientsRequest,
  ClientsResponse,
  HistoryRequest,
  HistoryResponse,
  MetricsRequest,
  MetricsResponse,
  type RevisionMark,
  RevisionsRequest,
  RevisionsResponse,
  type Setting,
  SettingsRequest,
  SettingsResponse,
  type SlowRequest,
  SlowRequestsRequest,
  SlowRequestsResponse,
  ThrottleRequest,
  ThrottleResponse,
} from '../../../wire/overviewpb.js'
import { guardV2Data } from '../auth/v2-root.js'
import { failureOf, failureOfThrown, unary } from '../method.js'
import type { ServiceContext } from '../service-context.js'
import type { Samples } from './chart-samples.js'
import { spaceMethod } from './space-method.js'
import { parseThrottleRequest } from './throttle-request.js'

const REASONS = {
  unreachable: 'UNREACHABLE',
  'not-offered': 'NOT_OFFERED',
  'not-shared': 'NOT_SHARED',
} as const

/** A peer's encoded response, or the reason why there is none. */
export type PeerOverview = Uint8Array | keyof typeof REASONS | 'not-a-member'
/** What members can request from each other. A ThrottleRequest is encoded in hexadecimal. */
export type OverviewPart =
  | 'history'
  | 'revisions'
  | 'slow-requests'
  | 'metrics'
  | 'settings'
  | `clients/${number}`
  | `throttle/${string}`

/** This member's own data, and access to that of its peers. */
export interface OverviewSource {
  history(): Samples
  revisions(): readonly RevisionMark[]
  slowRequests(): readonly SlowRequest[]
  metrics(): Promise<MetricsResponse>
  /** `limit` 0 selects the maximum. */
  clients(limit: number): ClientsResponse
  /** Undefined if the member has too many throttles. */
  throttle(request: ThrottleRequest): ThrottleResponse | undefined
  settings(): readonly Setting[]
  /** Always calls `done`, within seconds. */
  ask(member: MemberId, part: OverviewPart, done: (response: PeerOverview) => void): void
}

/**
 * The Overview service, for operators. Each member reports on itself; requests about another member
 * are relayed to it.
 */
export function overviewMethods(
  context: ServiceContext,
  source: OverviewSource,
): readonly RpcMethod[] {
  const isOwn = (id: MemberId): boolean =>
    id === 0n || id === context.member.header(undefined).memberId
  return [
    unary(
      context,
      '/overviewpb.Overview/History',
      { request: HistoryRequest, response: HistoryResponse },
      ({ memberId }, call) => {
        if (isOwn(memberId)) call.reply(source.history())
        else source.ask(memberId, 'history', relay(call, HistoryResponse))
      },
      'allowed-on-learner',
    ),
    unary(
      context,
      '/overviewpb.Overview/Revisions',
      { request: RevisionsRequest, response: RevisionsResponse },
      ({ memberId }, call) => {
        if (isOwn(memberId)) call.reply({ marks: source.revisions(), linearizable: true })
        else source.ask(memberId, 'revisions', relay(call, RevisionsResponse))
      },
      'allowed-on-learner',
    ),
    spaceMethod(context),
    unary(
      context,
      '/overviewpb.Overview/SlowRequests',
      { request: SlowRequestsRequest, response: SlowRequestsResponse },
      ({ memberId }, call) => {
        if (isOwn(memberId)) call.reply({ requests: source.slowRequests() })
        else source.ask(memberId, 'slow-requests', relay(call, SlowRequestsResponse))
      },
      'allowed-on-learner',
    ),
    unary(
      context,
      '/overviewpb.Overview/Metrics',
      { request: MetricsRequest, response: MetricsResponse },
      ({ memberId }, call) => {
        if (!isOwn(memberId)) source.ask(memberId, 'metrics', relay(call, MetricsResponse))
        else {
          source.metrics().then(
            (response) => call.reply(response),
            (error: unknown) => call.fail(failureOfThrown(error)),
          )
        }
      },
      'allowed-on-learner',
    ),
    unary(
      context,
      '/overviewpb.Overview/Clients',
      { request: ClientsRequest, response: ClientsResponse },
      ({ memberId, limit }, call) => {
        if (isOwn(memberId)) call.reply(source.clients(limit))
        else source.ask(memberId, `clients/${limit}`, relay(call, ClientsResponse))
      },
      'allowed-on-learner',
    ),
    unary(
      context,
      '/overviewpb.Overview/Settings',
      { request: SettingsRequest, response: SettingsResponse },
      ({ memberId }, call) => {
        if (isOwn(memberId)) call.reply({ settings: source.settings() })
        else source.ask(memberId, 'settings', relay(call, SettingsResponse))
      },
      'allowed-on-learner',
    ),
    unary(
      context,
      '/overviewpb.Overview/Throttle',
      { request: ThrottleRequest, response: ThrottleResponse },
      (given, call) => {
        const request = parseThrottleRequest(given)
        const reject = (reason: string): void =>
          call.fail({ status: STATUS.INVALID_ARGUMENT, message: `etcdserver: ${reason}` })
        if (typeof request === 'string') reject(request)
        else if (isOwn(request.memberId)) {
          const response = source.throttle(request)
          if (response !== undefined) call.reply(response)
          else reject(`a member holds at most ${THROTTLES_MAX} throttles; lift one first`)
        } else {
          const hex = Buffer.from(ThrottleRequest.encode(request)).toString('hex')
          source.ask(request.memberId, `throttle/${hex}`, relay(call, ThrottleResponse))
        }
      },
      'allowed-on-learner',
    ),
  ].map((method) => guardV2Data(context, method))
}

/** Responds with a peer's response. */
const relay =
  <Response>(
    call: UnaryCall<Response | { readonly outcome: (typeof REASONS)[keyof typeof REASONS] }>,
    codec: { decode(bytes: Uint8Array): Response },
  ) =>
  (response: PeerOverview): void => {
    if (response === 'not-a-member') call.fail(failureOf('MEMBER_NOT_FOUND'))
    else if (typeof response === 'string') call.reply({ outcome: REASONS[response] })
    else {
      try {
        call.reply(codec.decode(response))
      } catch (error) {
        call.fail(failureOfThrown(error))
      }
    }
  }
