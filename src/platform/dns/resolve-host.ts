import { lookup, lookupService } from 'node:dns/promises'
import { isIP, type LookupFunction } from 'node:net'
import { lookupThreadCount } from '../process/thread-pool.js'
import { LookupQueue } from './lookup-queue.js'

interface Found {
  readonly address: string
  readonly family: number
}

/** A reverse lookup needs a port, which does not affect the name. */
const SOME_PORT = 80

let queue: LookupQueue | undefined

/** One queue per process, like the thread pool. It is created after the pool has been sized. */
function lookups(): LookupQueue {
  queue ??= new LookupQueue(Math.max(1, lookupThreadCount(process.env) - 1))
  return queue
}

/** The current addresses of a host. Rejects with the resolver's error. */
export const addressesOf = (host: string): Promise<readonly Found[]> =>
  lookups().fresh(`host ${host}`, () => lookup(host, { all: true }))

/** The current name of an address. Rejects with the resolver's error. */
export const nameOf = (address: string): Promise<string> =>
  lookups().fresh(
    `address ${address}`,
    async () => (await lookupService(address, SOME_PORT)).hostname,
  )

/** The `lookup` option of sockets that redial peers. Uses the last addresses while DNS is slow. */
export const lookupPeer: LookupFunction = (host, options, done) => {
  const name = `dial ${options.family} ${options.hints} ${host}`
  lookups()
    .freshOrLast(name, () => lookup(host, { ...options, all: true }))
    .then(
      (found) => {
        if (options.all === true) done(null, found)
        else done(null, found[0]?.address ?? '', found[0]?.family)
      },
      (error: NodeJS.ErrnoException) => done(error, []),
    )
}

/** The address that Go would choose: the first IPv4 address, if there is one. */
export const preferredAddress = (found: readonly Found[]): string | undefined =>
  (found.find(({ family }) => family === 4) ?? found[0])?.address

/**
 * Resolves a host, preferring IPv4: many machines list ::1 first for `localhost`, while clients
 * dial 127.0.0.1. Rejects with the resolver's error.
 */
export async function resolveHost(host: string): Promise<string> {
  return isIP(host) === 0 ? (preferredAddress(await addressesOf(host)) ?? host) : host
}
