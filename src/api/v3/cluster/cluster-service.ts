import type { MemberId } from '../../../base/ids.js'
import { trimSpace } from '../../../base/net/go-url.js'
import { parseServerUrls, urlTexts } from '../../../base/net/server-url.js'
import type { ClusterMember } from '../../../core/membership/cluster-member.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { tokenOf } from '../auth/identity.js'
import { addInvited, inviteOfCaller, removeInvited } from '../auth/invites.js'
import { failureOf, type ServiceContext, unary } from '../method.js'
import type { MembershipOutcome, ServedMember } from '../served-member.js'

type Listed = { readonly members: readonly rpc.Member[] }

/** A member as the v3 API reports it. */
const toRpcMember = (member: ClusterMember): rpc.Member => ({
  ID: member.id,
  name: member.name,
  peerURLs: member.peerUrls,
  clientURLs: member.clientUrls,
  isLearner: member.isLearner,
})

/** Response headers of the Cluster service have no revision. */
const headerOf = (member: ServedMember): rpc.ResponseHeader => member.header(undefined)

const memberList = (member: ServedMember): Listed => ({
  members: member.membership.members().map(toRpcMember),
})

/** The Cluster service. */
export function clusterMethods(context: ServiceContext): RpcMethod[] {
  const { member } = context
  const replyWith =
    <Init extends { readonly header?: rpc.ResponseHeader | undefined }>(
      call: UnaryCall<Init>,
      response: () => Omit<Init, 'header'>,
    ) =>
    (outcome: MembershipOutcome): void => {
      if (outcome.kind === 'failed') call.fail(failureOf(outcome.code))
      else call.reply({ ...response(), header: headerOf(member) } as Init)
    }
  return [
    unary(
      context,
      '/etcdserverpb.Cluster/MemberAdd',
      { request: rpc.MemberAddRequest, response: rpc.MemberAddResponse },
      (request, call, _bytes, caller) => {
        const urls = parseServerUrls(request.peerURLs)
        if (urls.kind === 'refused') {
          call.fail(failureOf('BAD_MEMBER_URLS'))
          return
        }
        const added = member.members.newMember(urlTexts(urls.value), request.isLearner)
        const done = replyWith<Encodable<typeof rpc.MemberAddResponse>>(call, () => ({
          member: { ...toRpcMember(added) },
          ...memberList(member),
        }))
        if (inviteOfCaller(member, caller) === undefined) member.members.add(added, done, call)
        else addInvited(context, caller, added, done, call)
      },
    ),
    unary(
      context,
      '/etcdserverpb.Cluster/MemberRemove',
      { request: rpc.MemberRemoveRequest, response: rpc.MemberRemoveResponse },
      (request, call, _bytes, caller) => {
        const id = request.ID as MemberId
        const done = replyWith<Encodable<typeof rpc.MemberRemoveResponse>>(call, () =>
          memberList(member),
        )
        if (inviteOfCaller(member, caller) === undefined) member.members.remove(id, done, call)
        else removeInvited(context, caller, id, done, call)
      },
    ),
    unary(
      context,
      '/etcdserverpb.Cluster/MemberUpdate',
      { request: rpc.MemberUpdateRequest, response: rpc.MemberUpdateResponse },
      (request, call) => {
        // etcd neither checks nor trims these URLs, and its members then panic on the entry.
        if (parseServerUrls(request.peerURLs).kind === 'refused') {
          const isKnown = member.membership.members().some(({ id }) => id === request.ID)
          call.fail(failureOf(isKnown ? 'BAD_MEMBER_URLS' : 'MEMBER_NOT_FOUND'))
          return
        }
        member.members.update(
          request.ID as MemberId,
          request.peerURLs.map(trimSpace),
          replyWith<Encodable<typeof rpc.MemberUpdateResponse>>(call, () => memberList(member)),
          call,
        )
      },
    ),
    unary(
      context,
      '/etcdserverpb.Cluster/MemberPromote',
      { request: rpc.MemberPromoteRequest, response: rpc.MemberPromoteResponse },
      (request, call) =>
        member.members.promote(
          request.ID as MemberId,
          replyWith<Encodable<typeof rpc.MemberPromoteResponse>>(call, () => memberList(member)),
          tokenOf(call),
          call,
        ),
    ),
    unary(
      context,
      '/etcdserverpb.Cluster/MemberList',
      { request: rpc.MemberListRequest, response: rpc.MemberListResponse },
      (request, call) => {
        const reply = (): void => call.reply({ ...memberList(member), header: headerOf(member) })
        if (!request.linearizable) {
          reply()
          return
        }
        member.linearize((failure) => {
          if (failure === undefined) reply()
          else call.fail(failureOf(failure))
        })
      },
    ),
  ]
}
