// Goal: a user can access exactly the keys that their permissions cover. Method: compare random
// users, roles and requests with a brute-force checker. AUTH_PAIRS sets the number of cases; a full
// run uses a million.

import { expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { KeyTree } from '../../../src/base/keys/key-tree.js'
import type { MaySkip } from '../../../src/base/keys/keys-outside.js'
import { authorize, type GuardedRequest } from '../../../src/core/auth/authorize.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import type { Permission } from '../../../src/wire/mvccpb.js'
import * as rpc from '../../../src/wire/rpc.js'
import { arenaOf } from '../../base/keys/named-slots.js'
import { Prng } from '../../suites/simulation/world/prng.js'
import { testSeed } from '../../support/test-seed.mjs'

const PAIRS = Number(process.env.AUTH_PAIRS ?? 5000)
const REQUESTS_PER_STATE = 50
const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'))
const text = (value: Uint8Array): string => Buffer.from(value).toString('latin1')

type Right = 'READ' | 'WRITE'
/** The permission that a request needs, for one key (`end` undefined) or for a range. */
interface Need {
  readonly right: Right
  readonly key: string
  readonly end: string
}

class World {
  readonly prng: Prng
  readonly auth = new V3AuthState({ putAuth: () => undefined, deleteAuth: () => undefined })
  readonly permissions: Permission[] = []
  readonly leases = new Map<bigint, readonly string[]>()

  constructor(seed: number) {
    this.prng = new Prng(seed)
    const { auth, prng } = this
    for (const name of ['root', 'ann'])
      auth.addUser(rpc.AuthUserAddRequest.create({ name, hashedPassword: '' }))
    auth.grantRole('root', 'root')
    auth.enable()
    for (let role = 0; role < prng.between(0, 3); role++) {
      const name = `r${role}`
      auth.addRole(name)
      auth.grantRole('ann', name)
      for (let more = 0; more < prng.below(6); more++) {
        const permType = prng.pick(['READ', 'WRITE', 'READWRITE'] as const)
        const perm = { permType, key: bytes(this.key()), rangeEnd: bytes(this.end()) }
        auth.grantPermission({ name, perm })
      }
      this.permissions.push(...(auth.permissionsOf(name) ?? []))
    }
    for (let id = 1n; id <= 3n; id++)
      this.leases.set(
        id,
        Array.from({ length: prng.below(3) }, () => this.key()),
      )
  }

  /** One to three characters from a small alphabet that includes the lowest and highest byte. */
  key(): string {
    const length = this.prng.between(1, 3)
    return Array.from({ length }, () => this.prng.pick(['\0', 'a', 'b', 'c', '\xff'])).join('')
  }

  end(): string {
    const kind = this.prng.below(4)
    return kind === 0 ? '' : kind === 1 ? '\0' : this.key()
  }

  /** Checks every permission against every key at which a gap could begin. */
  has({ right, key, end }: Need): boolean {
    const held = this.permissions
      .filter(({ permType }) => permType === right || permType === 'READWRITE')
      .map((perm) => ({ from: text(perm.key), to: text(perm.rangeEnd) }))
    const isOpen = (at: string): boolean =>
      held.some(({ from, to }) =>
        to === '' ? at === from : at >= from && (to === '\0' || at < to),
      )
    if (end === '') return isOpen(key)
    if (end === '\0' && !held.some(({ to }) => to === '\0')) return false
    const gaps = held.flatMap(({ from, to }) =>
      to === '' ? [`${from}\0`] : to === '\0' ? [] : [to],
    )
    return [key, ...gaps.filter((at) => at > key && (end === '\0' || at < end))].every(isOpen)
  }
}

const put = (world: World): [rpc.PutRequest, Need[]] => {
  const key = world.key()
  const prevKv = world.prng.below(3) === 0
  const lease = leaseId(BigInt(world.prng.below(4)))
  const needs: Need[] = [{ right: 'WRITE', key, end: '' }]
  if (prevKv) needs.push({ right: 'READ', key, end: '' })
  for (const attached of world.leases.get(lease) ?? [])
    needs.push({ right: 'WRITE', key: attached, end: '' })
  return [rpc.PutRequest.create({ key: bytes(key), prevKv, lease }), needs]
}

const range = (world: World): [rpc.RangeRequest, Need[]] => {
  const [key, end] = [world.key(), world.end()]
  return [
    rpc.RangeRequest.create({ key: bytes(key), rangeEnd: bytes(end) }),
    [{ right: 'READ', key, end }],
  ]
}

const deletion = (world: World): [rpc.DeleteRangeRequest, Need[]] => {
  const [key, end, prevKv] = [world.key(), world.end(), world.prng.below(2) === 0]
  const needs: Need[] = [{ right: 'WRITE', key, end }]
  if (prevKv) needs.push({ right: 'READ', key, end })
  return [rpc.DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(end), prevKv }), needs]
}

function txn(world: World, depth: number): [rpc.TxnRequest, Need[]] {
  const needs: Need[] = []
  const noted = <Request>([request, added]: [Request, Need[]]): Request => {
    needs.push(...added)
    return request
  }
  const operation = (): rpc.RequestOp => {
    switch (world.prng.below(depth > 2 ? 3 : 4)) {
      case 0:
        return rpc.RequestOp.create({ requestRange: noted(range(world)) })
      case 1:
        return rpc.RequestOp.create({ requestPut: noted(put(world)) })
      case 2:
        return rpc.RequestOp.create({ requestDeleteRange: noted(deletion(world)) })
      default:
        return rpc.RequestOp.create({ requestTxn: noted(txn(world, depth + 1)) })
    }
  }
  const some = <Item>(make: () => Item): Item[] => Array.from({ length: world.prng.below(3) }, make)
  const compare = some(() => {
    const { key, rangeEnd } = noted(range(world))
    return rpc.Compare.create({ key, rangeEnd })
  })
  const request = rpc.TxnRequest.create({
    compare,
    success: some(operation),
    failure: some(operation),
  })
  return [request, needs]
}

function draw(world: World): readonly [GuardedRequest, readonly Need[]] {
  switch (world.prng.below(5)) {
    case 0: {
      const [request, needs] = range(world)
      return [{ operation: 'range', request }, needs]
    }
    case 1: {
      const [request, needs] = put(world)
      return [{ operation: 'put', request }, needs]
    }
    case 2: {
      const [request, needs] = deletion(world)
      return [{ operation: 'deleteRange', request }, needs]
    }
    case 3: {
      const ID = leaseId(BigInt(world.prng.below(4)))
      const keys = world.leases.get(ID) ?? []
      return [
        { operation: 'leaseRevoke', request: { ID } },
        keys.map((key) => ({ right: 'WRITE', key, end: '' }) as const),
      ]
    }
    default: {
      const [request, needs] = txn(world, 0)
      return [{ operation: 'txn', request }, needs]
    }
  }
}

test('authorization of random requests matches a brute-force check', () => {
  let allowed = 0
  let denied = 0
  for (let seed = testSeed(); allowed + denied < PAIRS; seed++) {
    const world = new World(seed)
    const lessor = {
      hasKeys: (id: bigint) => (world.leases.get(id)?.length ?? 0) > 0,
      keysOutside: (id: bigint, maySkip: MaySkip) => {
        const keys = [...new Set(world.leases.get(id))]
        const tree = new KeyTree(arenaOf(keys))
        for (const [slot, key] of keys.entries()) tree.insert(key, slot)
        return tree.keysOutside(maySkip)
      },
      attachedKeyCount: 0,
      attachedKeys: () => [],
    }
    const state = { auth: world.auth, lessor }
    const caller = { username: 'ann', authRevision: world.auth.revision }
    for (let at = 0; at < REQUESTS_PER_STATE; at++) {
      const [asked, needs] = draw(world)
      const isRange = needs.every(({ key, end }) => end === '' || end === '\0' || key < end)
      if (!isRange) continue
      const expected = needs.every((need) => world.has(need)) ? undefined : 'PERMISSION_DENIED'
      if (authorize(state, caller, asked) !== expected)
        expect.fail(
          `seed ${seed}, request ${at}: expected ${expected} for ${JSON.stringify(needs)}`,
        )
      if (authorize(state, { ...caller, username: 'root' }, asked) !== undefined)
        expect.fail(`seed ${seed}, request ${at}: root is refused`)
      if (expected === undefined) allowed++
      else denied++
    }
  }
  expect(allowed).toBeGreaterThan(PAIRS / 20)
  expect(denied).toBeGreaterThan(PAIRS / 20)
}, 600_000)
