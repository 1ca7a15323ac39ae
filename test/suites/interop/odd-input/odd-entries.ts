/** Random Raft log entries that no check of this server's APIs has seen, as when a member of etcd proposes them. */
import { InternalRaftRequest } from '../../../../src/wire/raft-request.js'
import { ConfChange, Message } from '../../../../src/wire/raftpb.js'
import { V2Request } from '../../../../src/wire/v2-request.js'
import { OddValues, oddUrl, oneIn } from '../../../support/odd-input/odd-values.js'
import { encodeRaw, type RawMessage } from '../../../support/odd-input/raw-messages.js'
import { pick, type Random } from '../../crash/random.js'
import type { IsolatedMember } from './isolated-member.js'

const OPERATIONS = Object.entries(InternalRaftRequest.fields).filter(
  ([name]) => !['ID', 'v2', 'header'].includes(name),
)
const [ADD_NODE, REMOVE_NODE, UPDATE_NODE, ADD_LEARNER] = ['0', '1', '2', '3']

/** Batches of entries. Each ends with a membership change, because Raft accepts only one at a time. */
export function oddEntries(random: Random, batchCount: number, ownId: bigint): RawMessage[][] {
  const values = new OddValues(random)
  const urls = () => Array.from({ length: random(3) }, () => oddUrl(random))
  const anyId = (): bigint =>
    oneIn(random, 3) ? ownId : BigInt.asUintN(64, BigInt(values.number()))
  const v3 = (): Buffer => {
    const [name, { message }] = pick(random, OPERATIONS)
    const request = message && values.message(message())
    if (request && name === 'clusterMemberAttrSet') request.memberID = anyId()
    return encodeRaw(InternalRaftRequest, { header: { ID: values.number() }, [name]: request })
  }
  const v2 = (): Buffer => {
    const Method = pick(random, ['PUT', 'PUT', 'POST', 'DELETE', 'QGET', 'SYNC'])
    const request = { ...values.message(V2Request), ID: '1', Method }
    if (!oneIn(random, 8))
      return encodeRaw(V2Request, { ...request, Path: `/1/${values.text()}x/${values.text()}` })
    const Val = oneIn(random, 4)
      ? values.text()
      : JSON.stringify({ name: values.text(), clientURLs: urls() })
    const Path = `/0/members/${anyId().toString(16)}/attributes`
    return encodeRaw(V2Request, { ID: '1', Method: 'PUT', Path, Val })
  }
  const change = (): Buffer => {
    const type = pick(random, [
      ADD_NODE,
      REMOVE_NODE,
      UPDATE_NODE,
      UPDATE_NODE,
      ADD_LEARNER,
      ADD_LEARNER,
    ])
    // A second voter would cost the quorum.
    const nodeId = type === ADD_NODE ? ownId : anyId()
    const member = `{"id":${nodeId},"peerURLs":${JSON.stringify(urls())},"isLearner":true}`
    const context = oneIn(random, 8) ? values.text() : member
    return encodeRaw(ConfChange, { id: '1', type, nodeId, context })
  }
  const normal = () => ({ data: (oneIn(random, 4) ? v2() : v3()).toString('latin1') })
  return Array.from({ length: batchCount }, () => [
    ...Array.from({ length: 40 }, normal),
    { type: '1', data: change().toString('latin1') },
  ])
}

/** Proposes the entries through the peer port. Returns the HTTP status. */
export async function propose(member: IsolatedMember, entries: RawMessage[]): Promise<number> {
  const { header } = await member.call('memberList')
  const message = { type: '2', from: header.memberId, to: header.memberId, entries }
  const headers = {
    'x-etcd-cluster-id': BigInt.asUintN(64, BigInt(header.clusterId)).toString(16),
    'x-server-version': '3.7.0',
    'x-min-cluster-version': '3.0.0',
  }
  const body = encodeRaw(Message, message).toString('latin1')
  return (await member.http({ method: 'POST', path: '/raft', headers, body }, 'peer')).status
}
