/** Shapes of data that fill a member's memory in different ways. */
import { leaseId, NO_LEASE } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import type { SimpleClient } from '../../../../src/client/simple-client.js'
import * as rpc from '../../../../src/wire/rpc.js'

const KEYS_PER_STEP = 125
const USERS_PER_STEP = 25
const V2_KEYS_PER_STEP = 8
const TTL_SECONDS = 36_000
const VALUE = Buffer.alloc(20, 'v')

interface Target {
  readonly client: SimpleClient
  readonly url: string
  /** Added to the length of keys and names, and eight times to that of v2 values. */
  readonly padding: number
}

/** Adds the data of one step. Rejects if the member rejects a write. */
export type FillStep = (target: Target, step: number) => Promise<unknown>

const keyOf = ({ padding }: Target, at: number): Buffer =>
  Buffer.from(`/registry/${String(at).padStart(12, '0')}${'k'.repeat(padding)}`)

const positionsOf = (step: number, length: number): readonly number[] =>
  Array.from({ length }, (_, at) => step * length + at)

const grant = async ({ client }: Target) =>
  leaseId((await client.rpc.call(METHODS.leaseGrant, { TTL: TTL_SECONDS })).ID)

function putKeys(
  target: Target,
  step: number,
  fieldsOf: (at: number) => Partial<rpc.PutRequest> = () => ({ lease: NO_LEASE }),
): Promise<unknown> {
  const success = positionsOf(step, KEYS_PER_STEP).map((at) => {
    const requestPut = rpc.PutRequest.create({
      key: keyOf(target, at),
      value: VALUE,
      ...fieldsOf(at),
    })
    return rpc.RequestOp.create({ requestPut })
  })
  return target.client.rpc.call(METHODS.txn, { success })
}

async function addUser(target: Target, at: number): Promise<void> {
  const calls = target.client.rpc
  const name = `name-${at}${'n'.repeat(target.padding)}`
  const perm = {
    permType: 'READWRITE',
    key: keyOf(target, at),
    rangeEnd: new Uint8Array(),
  } as const
  await calls.call(METHODS.roleAdd, { name })
  // Granting a permission visits all users, so only a few roles get one.
  if (at % USERS_PER_STEP === 0) await calls.call(METHODS.roleGrantPermission, { name, perm })
  await calls.call(METHODS.userAdd, { name, options: { noPassword: true } })
  await calls.call(METHODS.userGrantRole, { user: name, role: name })
}

async function putV2({ url, padding }: Target, at: number): Promise<void> {
  const body = new URLSearchParams({ value: String(at).padEnd(1000 + 8 * padding, 'v') })
  const response = await fetch(`${url}/v2/keys/${at >> 10}/${at}`, { method: 'PUT', body })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
}

/** One step of each shape, by name. */
export const SHAPES = {
  plain: (target, step) => putKeys(target, step),
  leased: async (target, step) => {
    const lease = await grant(target)
    await putKeys(target, step, () => ({ lease }))
  },
  'lease-per-key': async (target, step) => {
    const leases = await Promise.all(positionsOf(step, KEYS_PER_STEP).map(() => grant(target)))
    await putKeys(target, step, (at) => ({ lease: leases[at % KEYS_PER_STEP] ?? NO_LEASE }))
  },
  history: (target, step) => putKeys(target, step, (at) => ({ key: keyOf(target, at % 1000) })),
  tombstones: async (target, step) => {
    await putKeys(target, step)
    const [key, rangeEnd] = [
      keyOf(target, step * KEYS_PER_STEP),
      keyOf(target, (step + 1) * KEYS_PER_STEP),
    ]
    await target.client.rpc.call(METHODS.deleteRange, { key, rangeEnd })
  },
  v2: (target, step) =>
    Promise.all(positionsOf(step, V2_KEYS_PER_STEP).map((at) => putV2(target, at))),
  users: (target, step) =>
    Promise.all(positionsOf(step, USERS_PER_STEP).map((at) => addUser(target, at))),
} satisfies Record<string, FillStep>

export type Shape = keyof typeof SHAPES
