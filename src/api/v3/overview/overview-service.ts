import type { MemberId } from '../../../base/ids.js'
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
} from '../../../wire/overviewpb.js'
import { failureOf, failureOfThrown, unary } from '../method.js'
import type { ServiceContext } from '../service-context.js'
import type { Samples } from './chart-samples.js'
import { spaceMethod } from './space-method.js'

const REASONS = {
  unreachable: 'UNREACHABLE',
  'not-offered': 'NOT_OFFERED',
  'not-shared': 'NOT_SHARED',
} as const

/** A peer's encoded response, or the reason why there is none. */
export type PeerOverview = Uint8Array | keyof typeof REASONS | 'not-a-member'
/** The data that members can fetch from each other. */
export type OverviewPart =
  | 'history'
  | 'revisions'
  | 'slow-requests'
  | 'metrics'
  | 'settings'
  | `clients/${number}`

/** This member's own data, and access to that of its peers. */
export interface OverviewSource {
  history(): Samples
  revisions(): readonly RevisionMark[]
  slowRequests(): readonly SlowRequest[]
  metrics(): Promise<MetricsResponse>
  /** `limit` 0 selects the maximum. */
  clients(limit: number): ClientsResponse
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
  ]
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
