import { SimpleTokens } from '../../../../src/api/v3/tokens/simple-tokens.js'
import { V3AuthState } from '../../../../src/core/auth/v3-auth-state.js'
import type { Member } from '../../../../src/member/member.js'
import type { V3Request } from '../../../../src/wire/raft-envelope.js'
import { RequestHeader } from '../../../../src/wire/raft-request.js'
import type { RequestOp, TxnRequest } from '../../../../src/wire/rpc.js'
import type { SimulationOptions } from '../options.js'
import type { KnownBug } from './known-bug.js'
import { replaced, shaped, watched } from './tools.js'

const withUsers =
  (shape: (options: SimulationOptions) => SimulationOptions) =>
  (options: SimulationOptions): SimulationOptions => ({ ...shape(options), hasUsers: true })

const asRoot = <Request extends V3Request>(entry: Request, { auth }: Member): Request => ({
  ...entry,
  header: RequestHeader.create({
    ...entry.header,
    username: 'root',
    authRevision: auth.revision,
  }),
})

const withoutNested = ({ compare, success, failure }: TxnRequest): TxnRequest => {
  const isPlain = ({ requestTxn }: RequestOp): boolean => requestTxn === undefined
  return { compare, success: success.filter(isPlain), failure: failure.filter(isPlain) }
}

/** Bugs in authorization. */
export const AUTH_BUGS: readonly KnownBug[] = [
  {
    name: 'a permission is checked when proposing, but not when applying',
    foundBy: ['revisions', 'replay-check', 'model', 'restored-history', 'compaction', 'watch'],
    shape: withUsers(shaped({ pause: 3 }, { put: 60 })),
    create: () => ({
      member: (_place, member) => {
        const { machine } = member.state
        const apply = machine.apply.bind(machine)
        machine.apply = (entry, nowMs) =>
          apply(entry.header?.username === '' ? entry : asRoot(entry, member), nowMs)
      },
    }),
  },
  {
    name: 'the branches of a nested transaction are not authorized',
    foundBy: ['revisions', 'replay-check', 'model', 'restored-history', 'compaction', 'watch'],
    shape: withUsers(shaped({}, { 'nested-txn': 60 })),
    create: () => ({
      member: (_place, member) => {
        const { machine } = member.state
        const authorize = member.authorize.bind(member)
        member.authorize = (caller, asked) =>
          authorize(
            caller,
            asked.operation === 'txn' ? { ...asked, request: withoutNested(asked.request) } : asked,
          )
        const apply = machine.apply.bind(machine)
        machine.apply = (entry, nowMs) => {
          if (entry.operation !== 'txn' || entry.header === undefined) return apply(entry, nowMs)
          const asked = { operation: 'txn', request: entry.request } as const
          const isAllowed = member.authorize(entry.header, asked) === undefined
          return apply(isAllowed ? asRoot(entry, member) : entry, nowMs)
        }
      },
    }),
  },
  {
    name: 'a watch returns keys that its user may not read',
    foundBy: ['permissions'],
    shape: withUsers(watched(shaped({}, { put: 60 }))),
    create: () => ({
      member: (_place, member) => {
        const { hub } = member
        const open = hub.open.bind(hub)
        hub.open = ({ sink }) => open({ sink })
      },
    }),
  },
  {
    name: 'a token outlives its user',
    foundBy: ['permissions'],
    shape: withUsers(shaped({}, { put: 60 })),
    install: () => replaced(SimpleTokens.prototype, 'userChanged', () => () => undefined),
  },
  {
    name: 'a permission outlives a change of its role',
    foundBy: [
      'permissions',
      'revisions',
      'replay-check',
      'model',
      'restored-history',
      'compaction',
      'watch',
      'equal-state',
    ],
    shape: withUsers(shaped({}, { put: 60, get: 30 })),
    install: () => {
      let known = new WeakMap<V3AuthState, Map<string, boolean>>()
      const restore = replaced(
        V3AuthState.prototype,
        'mayTouchKey',
        (original) =>
          function (this: V3AuthState, name, key, right): boolean {
            const permissions = known.get(this) ?? new Map<string, boolean>()
            known.set(this, permissions)
            const asked = `${name} ${right} ${key}`
            const isOpen = permissions.get(asked) ?? original.call(this, name, key, right)
            permissions.set(asked, isOpen)
            return isOpen
          },
      )
      return () => {
        known = new WeakMap()
        restore()
      }
    },
  },
]
