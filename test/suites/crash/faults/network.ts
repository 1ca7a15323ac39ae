/** Faults of the network between members, and of client connections. */
import { pause } from '../../interop/support/until.js'
import type { Operation } from '../checks/history.js'
import type { Flow } from '../peer-proxy.js'
import { pick, shuffled } from '../random.js'
import { PREFIX } from '../workload/requests.js'
import {
  alongside,
  committedTerm,
  FAULT_MS,
  type Fault,
  type FaultContext,
  othersThan,
  ownMember,
  PAST_ELECTION_MS,
} from './fault.js'

type Direction = 'in' | 'out'
const BOTH = ['in', 'out'] as const

/** Disturbs the links between a minority and the other members. One time in four, some links stay intact. */
async function disturb(
  { arena, random }: FaultContext,
  flow: Flow,
  directions: readonly Direction[] = BOTH,
): Promise<string> {
  const names = shuffled(random, arena.members).map(({ name }) => name)
  const minority = names.splice(0, 1 + random((names.length - 1) >> 1))
  if (random(4) === 0) names.pop()
  for (const inside of minority) {
    for (const outside of names) {
      if (directions.includes('out')) arena.proxy.set(inside, outside, flow)
      if (directions.includes('in')) arena.proxy.set(outside, inside, flow)
    }
  }
  await pause(flow.kind === 'delay' || flow.kind === 'slow' ? FAULT_MS : PAST_ELECTION_MS)
  arena.proxy.heal()
  return `${minority.join(', ')} | ${names.join(', ')} (${directions.join(', ')})`
}

export const partition: Fault = (context) => disturb(context, { kind: 'cut' })

export const oneWayPartition: Fault = (context) =>
  disturb(context, { kind: 'hold' }, [pick(context.random, BOTH)])

export const delay: Fault = (context) =>
  disturb(context, { kind: 'delay', ms: 20 + context.random(150) })

export const throttle: Fault = (context) =>
  disturb(context, { kind: 'slow', bytesPerSecond: 15_000 + context.random(500_000) })

export const resetPeers: Fault = (context) => {
  const { random } = context
  const oneIn = pick(random, [5, 20])
  const isDue = (): boolean => random(oneIn) === 0
  return disturb(context, { kind: 'reset', isDue, allowsStreams: random(3) === 0 })
}

/** Clients drop their connections while they send a request or wait for its response. */
export const resetClients: Fault = async (context) => {
  const { workload, random } = context
  const member = ownMember(context)
  const step = async (): Promise<void> => {
    const client = workload.connect(member)
    await client.send(workload.requests.draw('small'), { timeoutMs: 2000 })
    const sent = [1, 2, 3].map(() => client.send(workload.requests.draw('large')))
    await pause(random(10))
    client.connection.reset()
    pick(random, workload.clients.flat()).connection.reset()
    await Promise.all([...sent, pause(30)])
  }
  await alongside({ count: 2, step }, () => pause(FAULT_MS))
  return member.name
}

const CANCELLED_WRITES = 40
/** A member keeps the order of a cancelled write until the write times out, which takes 7 s. */
const ORDERED_WITHIN_MS = 4000

/** One connection cancels many large puts, and follows each with a small put of the same key. */
export const cancelWrites: Fault = async (context) => {
  const { workload, random } = context
  const member = ownMember(context)
  const client = workload.connect(member)
  const term = await committedTerm(context, member)
  const pairs = await Promise.all(
    Array.from({ length: CANCELLED_WRITES }, async (_, at): Promise<[Operation, Operation]> => {
      const key = `${PREFIX}cancelled/${at}`
      const options = { cancelAfterMs: random(50) }
      const cancelled = await client.send(workload.requests.put(key, 300_000), options)
      return [cancelled, await client.send(workload.requests.put(key))]
    }),
  )
  client.connection.reset()
  // A former leader may forward a proposal late.
  if (term === (await committedTerm(context, pick(random, othersThan(context, member))))) {
    for (const [cancelled, next] of pairs) {
      const elapsedMs = (next.returnedMs ?? Number.POSITIVE_INFINITY) - cancelled.calledMs
      if (elapsedMs < ORDERED_WITHIN_MS) next.predecessor = cancelled
    }
  }
  await workload.clients[0]?.[0]?.send({ kind: 'delete', key: `${PREFIX}cancelled/` })
  const count = pairs.filter(([{ outcome }]) => outcome === undefined).length
  return `${count} at ${member.name}`
}
