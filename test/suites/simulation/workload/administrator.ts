import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import type { ProposalOutcome } from '../../../../src/member/raft/pending-proposals.js'
import type { Operation } from '../../../../src/wire/raft-envelope.js'
import * as rpc from '../../../../src/wire/rpc.js'
import type { Prng } from '../world/prng.js'
import type { ClientContext } from './client.js'
import { callerAt } from './serve.js'

/** The mean time between two changes, ms. */
const THINK_MEAN_MS = 400
const TIMEOUT_US = 3_000_000
const ROLES = ['readers', 'writers', 'few'] as const

/** The errors of a retried request whose first response was lost. */
const THERE_ALREADY: ReadonlySet<string> = new Set(['USER_EXISTS', 'ROLE_EXISTS'])

type Change = readonly [operation: Operation, encoded: Uint8Array]

/**
 * The user name of a client. The first is root, so that some requests succeed whatever is revoked.
 */
export const userOf = (client: number): string => (client === 1 ? 'root' : `user${client}`)

/** Creates users and roles, enables authentication, and keeps changing all of them. */
export class Administrator {
  readonly #context: ClientContext
  readonly #prng: Prng
  readonly #first: Change[]
  #isStopped = false
  #isBusy = false
  #round = 0

  constructor(context: ClientContext) {
    this.#context = context
    this.#prng = context.world.prng.fork('administrator')
    this.#first = this.#setUp()
  }

  get isIdle(): boolean {
    return !this.#isBusy
  }

  start(): void {
    this.#later()
  }

  stop(): void {
    this.#isStopped = true
  }

  resume(): void {
    this.#isStopped = false
    this.#round++
    this.#later()
  }

  #later(): void {
    const round = this.#round
    this.#context.world.queue.after(this.#prng.skewed(THINK_MEAN_MS * 1000), () => {
      if (round === this.#round && !this.#isStopped) this.#act()
    })
  }

  #act(): void {
    const { world, nodes } = this.#context
    const node = this.#prng.pick(nodes)
    const { member } = node
    if (!node.isUp || member?.isLearner !== false) {
      this.#later()
      return
    }
    const [operation, encoded] = this.#first[0] ?? this.#draw()
    this.#isBusy = true
    let isOver = false
    const finish = (isDone: boolean): void => {
      if (isOver) return
      isOver = true
      this.#isBusy = false
      offDeath()
      cancelTimeout()
      if (isDone) this.#first.shift()
      this.#later()
    }
    const cancelTimeout = world.queue.after(TIMEOUT_US, () => finish(false))
    const offDeath = node.onDeath(() => finish(false))
    world.trace.event(node.place, operation)
    node.run(node.incarnation, () => {
      const done = (outcome: ProposalOutcome): void =>
        finish(outcome.kind === 'applied' || THERE_ALREADY.has(outcome.code))
      member.propose(operation, encoded, done, callerAt(member, 'root'))
    })
  }

  /** At first every user has full access, through a role of their own that is never deleted. */
  #setUp(): Change[] {
    const { clientCount, watcherCount } = this.#context.options
    const names = Array.from({ length: Math.max(clientCount, watcherCount) + 1 }, (_, at) =>
      userOf(at + 1),
    )
    return [
      ...names.map((name) => this.#addUser(name)),
      grantRole('root', 'root'),
      ...ROLES.map((name): Change => ['authRoleAdd', rpc.AuthRoleAddRequest.encode({ name })]),
      ...ROLES.map((name) => this.#grantPermission(name, 'k', 'l')),
      ...names.slice(1).map((name) => grantRole(name, this.#prng.pick(ROLES))),
      ['authEnable', rpc.AuthEnableRequest.encode({})],
    ]
  }

  /** Some are sent as etcd 3.4 proposes them, so that each member hashes the password. */
  #addUser(name: string): Change {
    const password = this.#prng.perMille(300) ? { password: name } : { hashedPassword: 'aGFzaA==' }
    return ['authUserAdd', rpc.AuthUserAddRequest.encode({ name, ...password })]
  }

  #grantPermission(name: string, key: string, end: string): Change {
    const perm = {
      permType: this.#prng.pick(['READ', 'WRITE', 'READWRITE', 'READWRITE'] as const),
      key: bytesFromLatin1(key),
      rangeEnd: bytesFromLatin1(end),
    }
    return ['authRoleGrantPermission', rpc.AuthRoleGrantPermissionRequest.encode({ name, perm })]
  }

  #draw(): Change {
    const prng = this.#prng
    const { clientCount, keyCount } = this.#context.options
    const name = userOf(prng.between(2, clientCount + 1))
    const role = prng.pick(ROLES)
    const key = `k${String(prng.below(keyCount)).padStart(2, '0')}`
    switch (prng.below(15)) {
      case 0:
        return ['authUserDelete', rpc.AuthUserDeleteRequest.encode({ name })]
      case 1:
      case 2:
        return this.#addUser(name)
      case 3:
      case 4:
      case 5:
        return grantRole(name, role)
      case 6:
        return ['authUserRevokeRole', rpc.AuthUserRevokeRoleRequest.encode({ name, role })]
      case 7:
        return this.#grantPermission(role, key, '')
      case 8:
        return this.#grantPermission(role, 'k', 'l')
      case 9: {
        const range = prng.pick([['k', 'l'] as const, [key, ''] as const])
        const [from, to] = range.map(bytesFromLatin1)
        return [
          'authRoleRevokePermission',
          rpc.AuthRoleRevokePermissionRequest.encode({ role, key: from, rangeEnd: to }),
        ]
      }
      case 10:
        return prng.perMille(300)
          ? ['authDisable', rpc.AuthDisableRequest.encode({})]
          : ['authUserChangePassword', rpc.AuthUserChangePasswordRequest.encode({ name })]
      case 11:
        return ['authRoleDelete', rpc.AuthRoleDeleteRequest.encode({ role })]
      case 12:
      case 13:
        return ['authRoleAdd', rpc.AuthRoleAddRequest.encode({ name: role })]
      default:
        return ['authEnable', rpc.AuthEnableRequest.encode({})]
    }
  }
}

const grantRole = (user: string, role: string): Change => [
  'authUserGrantRole',
  rpc.AuthUserGrantRoleRequest.encode({ user, role }),
]
