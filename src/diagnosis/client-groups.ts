/** Combines the client lists of all members, for `etcdctl clients`, `top` and the console. */
import { type ClientTraffic, loadOf } from '../base/client-traffic.js'
import type { Client, ClientCertificate } from '../wire/overviewpb.js'

/** A member that has just started would turn a single call into a high rate. */
const WINDOW_MS_MIN = 1000

/** The clients of one member, whose traffic covers `windowMs`. */
export interface MemberClients {
  readonly name: string
  readonly clients: readonly Client[]
  readonly windowMs: number
}

/** A client of one member, or the sum of several. */
export interface ClientActivity {
  readonly perSecond: ClientTraffic
  readonly connections: number
  readonly watches: number
  readonly keepAliveStreams: number
  /** Age of the oldest open connection. */
  readonly ageMs: number
  /** Time since the last connection closed; 0 while one is open. */
  readonly goneMs: number
}

/** One library and certificate of a user and host, at one member. */
export interface GroupedClient extends ClientActivity {
  readonly member: string
  readonly address: string
  readonly library: string
  readonly certificate: ClientCertificate | undefined
}

/** The clients of one user on one host. */
export interface ClientGroup extends ClientActivity {
  readonly user: string
  readonly host: string
  /** The busiest first. */
  readonly clients: readonly GroupedClient[]
}

const busiestFirst = (one: ClientActivity, other: ClientActivity): number =>
  loadOf(other.perSecond) - loadOf(one.perSecond) ||
  other.watches - one.watches ||
  one.goneMs - other.goneMs

function groupedClient(client: Client, { name, windowMs }: MemberClients): GroupedClient {
  const { address, library, certificate, connections, watches, keepAliveStreams } = client
  const seconds = Math.max(windowMs, WINDOW_MS_MIN) / 1000
  const perSecond = {
    calls: client.calls / seconds,
    writes: client.writes / seconds,
    readBytes: client.readBytes / seconds,
    writtenBytes: client.writtenBytes / seconds,
  }
  const { ageMs, goneMs } = client
  const activity = { perSecond, connections, watches, keepAliveStreams, ageMs, goneMs }
  return { member: name, address, library, certificate, ...activity }
}

function totalOf(clients: readonly GroupedClient[]): ClientActivity {
  const sum = (amount: (client: GroupedClient) => number): number =>
    clients.reduce((total, client) => total + amount(client), 0)
  const rate = (name: keyof ClientTraffic): number => sum(({ perSecond }) => perSecond[name])
  return {
    perSecond: {
      calls: rate('calls'),
      writes: rate('writes'),
      readBytes: rate('readBytes'),
      writtenBytes: rate('writtenBytes'),
    },
    connections: sum(({ connections }) => connections),
    watches: sum(({ watches }) => watches),
    keepAliveStreams: sum(({ keepAliveStreams }) => keepAliveStreams),
    ageMs: clients.reduce((most, { ageMs }) => Math.max(most, ageMs), 0),
    goneMs: clients.reduce((least, { goneMs }) => Math.min(least, goneMs), Infinity),
  }
}

/** Groups clients by user and host, the busiest group first. */
export function groupClients(members: readonly MemberClients[]): readonly ClientGroup[] {
  const groups = new Map<string, { user: string; host: string; clients: GroupedClient[] }>()
  for (const member of members) {
    for (const client of member.clients) {
      const { user, host } = client
      const key = `${host} ${user}`
      const group = groups.get(key) ?? { user, host, clients: [] }
      group.clients.push(groupedClient(client, member))
      groups.set(key, group)
    }
  }
  return Array.from(groups.values(), ({ user, host, clients }) => ({
    user,
    host,
    ...totalOf(clients),
    clients: clients.sort(busiestFirst),
  })).sort(busiestFirst)
}

/** How many clients of each member a view of the busiest groups requests. */
export const BUSIEST_CLIENTS_LIMIT = 200

/** The ten busiest groups that have traffic or watches. */
export const busiestGroups = (members: readonly MemberClients[]): readonly ClientGroup[] =>
  groupClients(members)
    .filter(({ perSecond, watches }) => loadOf(perSecond) > 0 || watches > 0)
    .slice(0, 10)

/** The distinct libraries of a group, the busiest first. */
export const librariesOf = ({ clients }: ClientGroup): readonly string[] => [
  ...new Set(clients.flatMap(({ library }) => library || [])),
]

/** A rate, with two significant digits below 100. */
export const rateText = (rate: number): string =>
  rate >= 99.5 || rate === 0 ? String(Math.round(rate)) : rate.toPrecision(2)
