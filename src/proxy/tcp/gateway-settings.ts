import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import type { Command } from '../../cli/command.js'
import { durationFlag, listFlag, switchFlag, textFlag } from '../../cli/flag.js'
import { goQuote } from '../../cli/go-value.js'
import { splitHostPort } from '../../config/urls/server-url.js'
import type { TcpRemote } from './tcp-proxy.js'

const CLIENT_PORT = '2379'
const PORT_MAX = 65_535

/** `etcd gateway`. */
export const gatewayCommand: Command<true> = {
  use: 'gateway',
  short: 'gateway related command',
  commands: [
    {
      use: 'start',
      short: 'start the gateway',
      run: true,
      flags: [
        textFlag('listen-addr', 'host:port to listen on', '127.0.0.1:23790'),
        textFlag('discovery-srv', 'domain whose SRV records name the endpoints'),
        textFlag('discovery-srv-name', 'suffix of the service names in the SRV records'),
        switchFlag(
          'insecure-discovery',
          'accept discovered endpoints without TLS, and skip the connection check',
        ),
        textFlag('trusted-ca-file', 'CA bundle for verifying discovered endpoints'),
        listFlag(
          'endpoints',
          'comma-separated endpoints to forward connections to',
          '127.0.0.1:2379',
        ),
        durationFlag('retry-delay', 'delay before a failed endpoint is retried', '1m0s'),
      ],
    },
  ],
}

/** Outcome of a check: the parsed value, or the error message with which the process exits. */
export type Checked<Value> =
  | Readonly<{ kind: 'value'; value: Value }>
  | Readonly<{ kind: 'refused'; line: string }>

const reject = (line: string): Checked<never> => ({ kind: 'refused', line })

/** `host:port` of an endpoint: a scheme is dropped, the client port is the default. */
export function bareEndpoint(endpoint: string): string {
  const host = /^[a-zA-Z][a-zA-Z0-9+.-]*:\/\/(?:[^/?#@]*@)?([^/?#]+)/.exec(endpoint)?.[1]
  const bare = host ?? endpoint
  return /:\d+$/.test(bare) ? bare : `${bare}:${CLIENT_PORT}`
}

/** Endpoints from the command line, all of one priority and without weights. */
export function remotesOf(endpoints: readonly string[]): Checked<readonly TcpRemote[]> {
  const remotes: TcpRemote[] = []
  for (const endpoint of endpoints.map(bareEndpoint)) {
    const split = splitHostPort(endpoint)
    if (split.kind === 'refused') return reject(`error parsing endpoint ${goQuote(endpoint)}`)
    const { host, port } = split.value
    // Go's 16-bit parser yields port 0, which is unreachable, if the number is too large.
    const number = Number(port) <= PORT_MAX ? Number(port) : 0
    remotes.push({ host, port: number, priority: 0, weight: 0 })
  }
  return { kind: 'value', value: remotes }
}

/** Resolves a host name to all its addresses; rejects when there is none. */
type LookupAll = (host: string) => Promise<readonly string[]>

const lookupAll: LookupAll = async (host) => {
  if (isIP(host) !== 0) return [host]
  if (host === '') throw new Error('no such host')
  return (await lookup(host, { all: true })).map(({ address }) => address)
}

/**
 * Validates the listen address. Fails if a name cannot be resolved, or if an endpoint is the proxy
 * itself, which would make connections loop forever.
 */
export async function checkListenAddress(
  address: string,
  remotes: readonly TcpRemote[],
  lookupHost: LookupAll = lookupAll,
): Promise<Checked<{ readonly host: string; readonly port: number }>> {
  const split = splitHostPort(address)
  if (split.kind === 'refused') return reject(`failed to validate listen address: ${address}\n`)
  const { host, port } = split.value
  let own: readonly string[]
  try {
    own = await lookupHost(host)
  } catch {
    return reject(`failed to resolve listen host: ${host}\n`)
  }
  for (const remote of remotes) {
    let found: readonly string[]
    try {
      found = await lookupHost(remote.host)
    } catch {
      return reject(`failed to resolve endpoint host: ${remote.host}\n`)
    }
    const same = String(remote.port) === port ? found.find((one) => own.includes(one)) : undefined
    if (same !== undefined) {
      const route = `${remote.host}:${remote.port}->${same}:${remote.port}`
      return reject(
        `SRV or endpoint (${route}) should not resolve to the gateway listen addr (${address})\n`,
      )
    }
  }
  return { kind: 'value', value: { host, port: Number(port) } }
}
