/** Random v3 requests that change state, and how to run them so that the results of two servers are comparable. */
import { trimSpace } from '../../../../src/base/net/go-url.js'
import { OddValues, oddTenant, oddUrl, oneIn, utf8 } from '../../../support/odd-input/odd-values.js'
import type { RawMessage } from '../../../support/odd-input/raw-messages.js'
import { pick, type Random } from '../../crash/random.js'
import { type IsolatedMember, type Method, schemasOf } from './isolated-member.js'

export interface Step {
  readonly method: Method
  readonly request: RawMessage
  /** The request's `ID` is that of the member at this position of the list, if there is one. */
  readonly member?: number
}

const CHANGES: readonly Method[] = [
  ...(['put', 'put', 'deleteRange', 'txn', 'txn', 'txn', 'compact'] as const),
  ...(['leaseGrant', 'leaseGrant', 'leaseRevoke', 'unlock', 'proclaim', 'resign'] as const),
  ...([
    'memberAdd',
    'memberAdd',
    'memberUpdate',
    'memberRemove',
    'memberRemove',
    'memberPromote',
  ] as const),
  ...(['alarm', 'moveLeader', 'downgrade', 'authEnable', 'authDisable', 'authenticate'] as const),
  ...(['userAdd', 'userDelete', 'userChangePassword', 'userGrantRole', 'userRevokeRole'] as const),
  ...(['roleAdd', 'roleDelete', 'roleGrantPermission', 'roleRevokePermission'] as const),
]
const VERSIONS = ['3', '3.7', '3.8.0', 'v3.6', '3.6.', '-3.6', '3.06.0.0', `3.${'9'.repeat(20)}`]
const ROOT = { name: 'root', password: 'secret' }
const SETUP: readonly Step[] = [
  { method: 'userAdd', request: ROOT },
  { method: 'userGrantRole', request: { user: 'root', role: 'root' } },
]

export function v3Script(random: Random, length: number): readonly Step[] {
  const values = new OddValues(random)
  const stepsAt = (at: number): readonly Step[] => {
    if (oneIn(random, 40)) {
      const { role, key } = oddTenant(random, values)
      return [
        { method: 'roleAdd', request: { name: role } },
        { method: 'roleGrantPermission', request: { name: role, perm: { key } } },
      ]
    }
    const method = pick(random, CHANGES)
    const request = values.message(schemasOf(method).request)
    switch (method) {
      case 'memberAdd': {
        // A voter would cost the quorum. An id depends on the URLs and the current second, so the URLs must not repeat.
        const peerURLs = oneIn(random, 20) ? [] : [oddUrl(random), `http://127.0.0.2:${at}`]
        return [{ method, request: { peerURLs, isLearner: '1' } }]
      }
      case 'memberUpdate':
      case 'memberRemove':
      case 'memberPromote':
        return [{ method, request, member: random(4) }]
      case 'proclaim':
      case 'resign':
        // Without a lease, the server grants one with a random id.
        return [{ method, request: { ...request, leader: { lease: '1', ...request.leader } } }]
      case 'downgrade':
        return [
          { method, request: { ...request, version: pick(random, [...VERSIONS, values.text()]) } },
        ]
      case 'alarm':
        // An alarm rejects most writes, so it is cleared after a few more requests.
        return [
          { method, request },
          ...[0, 1, 2]
            .flatMap((more) => stepsAt(at + (more + 1) * length).slice(0, 2))
            .filter(({ method }) => method !== 'alarm'),
          { method, request: { ...request, action: '2' } },
        ]
      default:
        return [{ method, request }]
    }
  }
  return [...SETUP, ...Array.from({ length }, (_, at) => stepsAt(at)).flat()]
}

const isUnknown = (value = '0', count = 3): boolean => BigInt.asUintN(32, BigInt(value)) >= count
const isUtf8 = (text = ''): boolean =>
  Buffer.from(Buffer.from(text, 'latin1').toString()).toString('latin1') === text

/** The step as etcd gets it. Undefined for the differences that the compatibility page lists, which change no state here. */
export function forEtcd(step: Step, ours: RawMessage): Step | undefined {
  const { method, request } = step
  switch (method) {
    case 'memberUpdate': {
      if (ours.details === 'etcdserver: given member URLs are invalid') return undefined
      const trimmed = (url: string) =>
        isUtf8(url) ? utf8(trimSpace(Buffer.from(url, 'latin1').toString())) : url
      return { ...step, request: { ...request, peerURLs: request.peerURLs?.map(trimmed) } }
    }
    case 'alarm':
      return isUnknown(request.action) || isUnknown(request.alarm) ? undefined : step
    case 'authenticate':
      // etcd accepts an empty password, which bcrypt cannot tell from zero bytes.
      if (/^\0*$|^\0{72}/.test(request.password ?? '')) return undefined
      return isUtf8(request.name) && isUtf8(request.password) ? step : undefined
    case 'roleGrantPermission':
      return isUnknown(request.perm?.permType) ? undefined : step
    default:
      return step
  }
}

/** Leases with a shorter TTL could expire during a script. */
const LASTING_TTL_SECONDS = 3600
const byText = (items: readonly unknown[] = []): string[] =>
  items.map((item) => JSON.stringify(item)).sort()
const withoutId = ({ ID, ...member }: RawMessage): RawMessage => member

/** Removes what depends on time or chance, and the results of ranges, which the differential test compares. */
function comparable(response: RawMessage): RawMessage {
  const text = JSON.stringify(response, (name, value) => {
    if (name === 'header') return value.revision
    if (name === 'members') return byText(value.map(withoutId))
    if (name === 'member') return withoutId(value)
    if (name === 'responseRange') return { ...value, kvs: value.kvs?.length }
    if (name === 'alarms') return byText(value)
    return name === 'token' ? 'some' : value
  })
  return JSON.parse(text)
}

export async function logIn(member: IsolatedMember): Promise<void> {
  member.token = undefined
  member.token = (await member.call('authenticate', ROOT)).token
}

async function memberIdAt(member: IsolatedMember, position: number): Promise<string | undefined> {
  const { members = [] } = await member.call('memberList')
  const urlsOf = ({ peerURLs }: RawMessage): string => JSON.stringify(peerURLs)
  return (members as RawMessage[]).sort((a, b) => (urlsOf(a) < urlsOf(b) ? -1 : 1))[position]?.ID
}

export async function runStep(member: IsolatedMember, step: Step): Promise<RawMessage> {
  const { method, request } = step
  const ID = step.member === undefined ? undefined : await memberIdAt(member, step.member)
  const response = await member.call(method, { ...request, ...(ID && { ID }) })
  if (method === 'authEnable' || method === 'authDisable') await logIn(member)
  // A repeated wrong password is rejected from a cache, which does not tell why the login fails.
  if (method === 'authenticate' && /authentication failed/.test(response.details)) return {}
  if (method === 'leaseGrant' && response.ID !== undefined) {
    const isChosen = request.ID === undefined
    if (isChosen || Number(response.TTL) < LASTING_TTL_SECONDS)
      await member.call('leaseRevoke', { ID: response.ID })
    if (isChosen) response.ID = 'some'
  }
  return comparable(response)
}

/** Everything that a snapshot contains. */
export async function stateOf(member: IsolatedMember): Promise<RawMessage> {
  const call = async (method: Method, request?: RawMessage) =>
    comparable(await member.call(method, request))
  const each = (names: readonly string[], method: Method, field: string) =>
    Promise.all(names.map(async (name) => ({ name, ...(await call(method, { [field]: name })) })))
  const { users = [] } = await call('userList')
  const { roles = [] } = await call('roleList')
  const { leases = [] } = await call('leaseLeases')
  const ids = (leases as RawMessage[]).map(({ ID }) => ID).sort()
  return {
    keys: await call('range', { key: '\0', rangeEnd: '\0' }),
    leases: (await each(ids, 'leaseTimeToLive', 'ID')).map((one) => ({ ...one, TTL: 'some' })),
    users: await each(users, 'userGet', 'name'),
    roles: await each(roles, 'roleGet', 'role'),
    auth: await call('authStatus'),
    alarms: await call('alarm'),
  }
}

export const membersOf = async (member: IsolatedMember): Promise<RawMessage> =>
  comparable(await member.call('memberList', { linearizable: '1' }))
