import type { LookupAddress } from 'node:dns'
import { connect, isIP, type Socket } from 'node:net'
import { setTimeout } from '../../platform/timers.js'

/** Delay before the next address of a host name is tried (RFC 8305, section 5). */
const ATTEMPT_DELAY_MS = 250

export interface Address {
  readonly host: string
  readonly port: number
}

/** Resolves host names and opens sockets. */
export interface Network {
  readonly lookup: (
    host: string,
    done: (error: Error | null, found: readonly LookupAddress[]) => void,
  ) => void
  readonly connect: (address: Address) => Socket
}

const SYSTEM: Network = {
  lookup: (host, done) => {
    // Loaded on first use, to keep the start of etcdctl fast.
    const { lookup } = process.getBuiltinModule('node:dns')
    // Keeps the resolver's order.
    lookup(host, { all: true, order: 'verbatim' }, (error, found) => done(error, found ?? []))
  },
  connect: (address) => connect(address),
}

/** Alternates the address families, so that an unreachable family costs little time. */
function interleaveFamilies(found: readonly LookupAddress[]): string[] {
  const first = found.filter(({ family }) => family === found[0]?.family)
  const others = found.filter(({ family }) => family !== found[0]?.family)
  return first
    .flatMap((one, at) => [one, ...others.slice(at, at + 1)])
    .concat(others.slice(first.length))
    .map(({ address }) => address)
}

/** Rotates the list so that it starts at index `first`. */
const rotate = (addresses: readonly string[], first: number): string[] => {
  const at = addresses.length === 0 ? 0 : first % addresses.length
  return [...addresses.slice(at), ...addresses.slice(0, at)]
}

export interface DialledAddress extends Address {
  /**
   * Index of the address to try first. Starting at another one helps if a proxy accepts every
   * connection.
   */
  readonly first?: number
}

/**
 * Connects to whichever address of a host accepts first (Happy Eyeballs). Attempts start at
 * intervals and run concurrently. Rejects with the first error once all have failed.
 */
export function dialAddress(
  { host, port, first = 0 }: DialledAddress,
  signal: AbortSignal,
  network = SYSTEM,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const dialling = new Set<Socket>()
    let remaining: string[] = []
    let failure: Error | undefined
    let timer: NodeJS.Timeout | undefined
    const finish = (): void => {
      clearTimeout(timer)
      signal.removeEventListener('abort', giveUp)
      remaining = []
      for (const socket of dialling) socket.destroy()
    }
    const giveUp = (): void => {
      finish()
      reject(signal.reason)
    }
    const next = (): void => {
      clearTimeout(timer)
      const [address, ...others] = remaining
      remaining = others
      if (address === undefined) return
      const socket = network.connect({ host: address, port })
      dialling.add(socket)
      socket.once('connect', () => {
        dialling.delete(socket)
        finish()
        resolve(socket)
      })
      socket.on('error', (error) => {
        if (!dialling.delete(socket)) return
        failure ??= error
        if (remaining.length > 0) next()
        else if (dialling.size === 0) {
          finish()
          reject(failure)
        }
      })
      if (remaining.length > 0) timer = setTimeout(next, ATTEMPT_DELAY_MS)
    }
    if (signal.aborted) {
      giveUp()
      return
    }
    signal.addEventListener('abort', giveUp)
    if (isIP(host) !== 0) {
      remaining = [host]
      next()
      return
    }
    network.lookup(host, (error, found) => {
      if (signal.aborted) return
      remaining = rotate(interleaveFamilies(found), first)
      if (error === null && remaining.length > 0) next()
      else {
        finish()
        reject(
          error ?? Object.assign(new Error('no address'), { code: 'ENOTFOUND', hostname: host }),
        )
      }
    })
  })
}
