import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'

interface Found {
  readonly address: string
  readonly family: number
}

/** The address that Go would choose: the first IPv4 address, if there is one. */
export const preferredAddress = (found: readonly Found[]): string | undefined =>
  (found.find(({ family }) => family === 4) ?? found[0])?.address

/**
 * Resolves a host, preferring IPv4: many machines list ::1 first for `localhost`, while clients
 * dial 127.0.0.1. Rejects with the resolver's error.
 */
export async function resolveHost(host: string): Promise<string> {
  return isIP(host) === 0 ? (preferredAddress(await lookup(host, { all: true })) ?? host) : host
}
