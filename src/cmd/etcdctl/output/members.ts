import { quoteGo, quoteGoList } from '../../../base/format/go-json.js'
import { idToHex } from '../../../base/ids.js'
import { fieldLine, type Printable } from '../../../cli/printable.js'
import type { Table } from '../../../cli/table.js'
import type { Codec } from '../../../wire/codec.js'
import { type Member, MemberListResponse, type ResponseHeader } from '../../../wire/rpc.js'
import { headerFields, idLine, quotedLine } from './fields.js'
import { messageOutput } from './message.js'

const tableOf = (members: readonly Member[]): Table => ({
  header: ['ID', 'Status', 'Name', 'Peer Addrs', 'Client Addrs', 'Is Learner'],
  rows: members.map(({ ID, name, peerURLs, clientURLs, isLearner }) => [
    idToHex(ID),
    name === '' ? 'unstarted' : 'started',
    name,
    peerURLs.join(','),
    clientURLs.join(','),
    String(isLearner),
  ]),
})

const fields = ({ header, members }: MemberListResponse, isHex: boolean): string =>
  headerFields(header, isHex) +
  members
    .map(
      ({ ID, name, peerURLs, clientURLs, isLearner }) =>
        idLine('ID', ID, isHex) +
        quotedLine('Name', name) +
        peerURLs.map((url) => quotedLine('PeerURL', url)).join('') +
        clientURLs.map((url) => quotedLine('ClientURL', url)).join('') +
        fieldLine('IsLearner', isLearner) +
        '\n',
    )
    .join('')

/** A member as JSON with a hexadecimal id. Empty fields are omitted. */
function hexMember({ ID, name, peerURLs, clientURLs, isLearner }: Member): string {
  const members = [
    `"ID":"${idToHex(ID)}"`,
    ...(name === '' ? [] : [`"name":${quoteGo(name)}`]),
    ...(peerURLs.length === 0 ? [] : [`"peerURLs":${quoteGoList(peerURLs)}`]),
    ...(clientURLs.length === 0 ? [] : [`"clientURLs":${quoteGoList(clientURLs)}`]),
    ...(isLearner ? ['"isLearner":true'] : []),
  ]
  return `{${members.join(',')}}`
}

/** A response of the membership API. */
interface MembershipResponse {
  readonly header: ResponseHeader | undefined
  /** The member that was added. */
  readonly member?: Member | undefined
  readonly members: readonly Member[]
}

function hexJson({ header, member, members }: MembershipResponse): string {
  const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = header ?? {}
  const head = [
    `"cluster_id":"${idToHex(clusterId)}","member_id":"${idToHex(memberId)}"`,
    ...(revision === 0 ? [] : [`"revision":${revision}`]),
    ...(raftTerm === 0 ? [] : [`"raft_term":${raftTerm}`]),
  ]
  const added = member === undefined ? '' : `"member":${hexMember(member)},`
  return `{"header":{${head.join(',')}},${added}"members":[${members.map(hexMember).join(',')}]}\n`
}

/** Output for a membership response. With `--hex`, ids in JSON are hexadecimal strings. */
export function membershipOutput<Response extends MembershipResponse>(
  codec: Codec<Response, Response>,
  response: Response,
  texts: Pick<Printable, 'simple' | 'fields' | 'table'>,
): Printable {
  const output = messageOutput(codec, response, texts)
  return { ...output, json: (isHex) => (isHex ? hexJson(response) : (output.json?.(false) ?? '')) }
}

export const memberListOutput = (response: MemberListResponse): Printable =>
  membershipOutput(MemberListResponse, response, {
    simple: () =>
      tableOf(response.members)
        .rows.map((row) => `${row.join(', ')}\n`)
        .join(''),
    fields: (isHex) => fields(response, isHex),
    table: () => tableOf(response.members),
  })
