/** Shapes of data that fill a member's memory in different ways. */
import { leaseId, NO_LEASE } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import type { SimpleClient } from '../../../src/client/simple-client.js'
import * as rpc from '../../../src/wire/rpc.js'

const KEYS_PER_STEP = 125
const USERS_PER_STEP = 25
const V2_KEYS_PER_STEP = 8
const TTL_SECONDS = 36_000
const VALUE = Buffer.alloc(20, 'v')

/** Adds the data of one step. Rejects if the member rejects a write. */
export type FillStep = (client: SimpleClient, step: number, url: string) => Promise<unknown>

const keyOf = (at: number): Buffer => Buffer.from(`/registry/${String(at).padStart(12, '0')}`)

const positionsOf = (step: number, length: number): readonly number[] =>
  Array.from({ length }, (_, at) => step * length + at)

const grant = async (client: SimpleClient) =>
  leaseId((await client.rpc.call(METHODS.leaseGrant, { TTL: TTL_SECONDS })).ID)

function putKeys(
  client: SimpleClient,
  step: number,
  fieldsOf: (at: number) => Partial<rpc.PutRequest> = () => ({ lease: NO_LEASE }),
): Promise<unknown> {
  const success = positionsOf(step, KEYS_PER_STEP).map((at) => {
    const requestPut = rpc.PutRequest.create({ key: keyOf(at), value: VALUE, ...fieldsOf(at) })
    return rpc.RequestOp.create({ requestPut })
  })
  return client.rpc.call(METHODS.txn, { success })
}

async function addUser({ rpc: calls }: SimpleClient, at: number): Promise<void> {
  const name = `name-${at}`
  const perm = { permType: 'READWRITE', key: keyOf(at), rangeEnd: new Uint8Array() } as const
  await calls.call(METHODS.roleAdd, { name })
  // Granting a permission visits all users, so only a few roles get one.
  if (at % USERS_PER_STEP === 0) await calls.call(METHODS.roleGrantPermission, { name, perm })
  await calls.call(METHODS.userAdd, { name, options: { noPassword: true } })
  await calls.call(METHODS.userGrantRole, { user: name, role: name })
}

async function putV2(url: string, at: number): Promise<void> {
  const body = new URLSearchParams({ value: String(at).padEnd(1000, 'v') })
  const response = await fetch(`${url}/v2/keys/${at >> 10}/${at}`, { method: 'PUT', body })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
}

/** One step of each shape, by name. */
export const SHAPES = {
  plain: (client, step) => putKeys(client, step),
  leased: async (client, step) => {
    const lease = await grant(client)
    await putKeys(client, step, () => ({ lease }))
  },
  'lease-per-key': async (client, step) => {
    const leases = await Promise.all(positionsOf(step, KEYS_PER_STEP).map(() => grant(client)))
    await putKeys(client, step, (at) => ({ lease: leases[at % KEYS_PER_STEP] ?? NO_LEASE }))
  },
  history: (client, step) => putKeys(client, step, (at) => ({ key: keyOf(at % 1000) })),
  tombstones: async (client, step) => {
    await putKeys(client, step)
    const [key, rangeEnd] = [keyOf(step * KEYS_PER_STEP), keyOf((step + 1) * KEYS_PER_STEP)]
    await client.rpc.call(METHODS.deleteRange, { key, rangeEnd })
  },
  v2: (_client, step, url) =>
    Promise.all(positionsOf(step, V2_KEYS_PER_STEP).map((at) => putV2(url, at))),
  users: (client, step) =>
    Promise.all(positionsOf(step, USERS_PER_STEP).map((at) => addUser(client, at))),
} satisfies Record<string, FillStep>

export type Shape = keyof typeof SHAPES
