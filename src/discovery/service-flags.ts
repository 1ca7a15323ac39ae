/** The command line of `etcd discovery serve`. */

import { failureText } from '../base/failure-text.js'
import type { Command } from '../cli/command.js'
import { type FlagValues, textFlag } from '../cli/flag.js'
import { parseSubCommand } from '../cli/sub-command.js'
import { subCommandProblem } from '../config/protection/missing-protection.js'
import { endpointsProblem } from '../config/protection/tls-port.js'
import type { Environment } from '../config/sources/environment.js'
import { type DialUrl, parseDialUrl } from '../net/peer/http/dial-url.js'

export interface ServiceFlags {
  /** The listen address, `host:port`. An empty host means all interfaces. */
  readonly address: string
  /** Prefix of token URLs; undefined means the address at which the request arrived. */
  readonly urlPrefix: string | undefined
  /** The cluster that stores the tokens; empty means an embedded member. */
  readonly members: readonly DialUrl[]
  readonly caFile: string
  readonly clientCertFile: string
  readonly clientKeyFile: string
  /** The user for that cluster, and the file with its password; '' = none. */
  readonly user: string
  readonly passwordFile: string
  /** Certificate and key of the service itself; '' = plain HTTP. */
  readonly certFile: string
  readonly keyFile: string
  readonly dataDir: string
  readonly listenClientUrl: string
  readonly listenPeerUrl: string
}

type ServiceFlagsOutcome =
  | Readonly<{ kind: 'run'; flags: ServiceFlags }>
  | Readonly<{ kind: 'print'; stdout: string; stderr: string; exitCode: number }>

/** `etcd discovery`. */
export const discoveryCommand: Command<true> = {
  use: 'discovery',
  short: 'discovery related command',
  takesNoArguments: true,
  commands: [
    {
      use: 'serve',
      short: 'start a discovery service',
      long:
        'Serves tokens for `etcd --discovery`: GET /new?size=3 creates one. They are stored in\n' +
        'the v2 keys of a cluster (--etcd), or of an embedded member (--data-dir).',
      takesNoArguments: true,
      run: true,
      flags: [
        textFlag(
          'addr, a',
          '`host:port` to listen on; :8087 listens on all interfaces',
          '127.0.0.1:8087',
        ),
        textFlag(
          'host, h',
          '`URL` that token URLs begin with (default: the address of the request)',
        ),
        textFlag('etcd, e', 'comma-separated `URLs` of the cluster that stores the tokens'),
        textFlag('etcd-cacert', 'CA bundle to verify the --etcd cluster'),
        textFlag('etcd-cert', 'client certificate for the --etcd cluster'),
        textFlag('etcd-key', 'private key of --etcd-cert'),
        textFlag('etcd-user', 'user `name` for the --etcd cluster'),
        textFlag('etcd-password-file', '`file` with the password of --etcd-user'),
        textFlag('cert-file', 'certificate of this service; enables HTTPS'),
        textFlag('key-file', 'private key of --cert-file'),
        textFlag('data-dir', 'data directory of the embedded member', 'discovery.etcd'),
        textFlag('listen-client-url', 'client URL of the embedded member', 'http://127.0.0.1:2379'),
        textFlag('listen-peer-url', 'peer URL of the embedded member', 'http://127.0.0.1:2380'),
      ],
    },
  ],
}

/** Accepts `http://` or `https://` followed by a host, and nothing else. */
function parseMember(text: string): DialUrl {
  const url = parseDialUrl(text)
  const isBare = /^\/?$/.test(url.pathname) && !/[?#]/.test(text)
  if (url.problem !== undefined || !/^https?:$/.test(url.protocol) || !isBare) {
    throw new Error(`--etcd: Expected \`http(s)://host:port\`, got ${JSON.stringify(text)}`)
  }
  return url
}

function parseAddress(text: string): string {
  if (/^(?:[^:]*|\[[^\]]*\]):\d+$/.test(text)) return text
  throw new Error(`--addr: Expected \`host:port\`, got ${JSON.stringify(text)}`)
}

function checkPairs(values: FlagValues): void {
  for (const [cert, key] of [
    ['etcd-cert', 'etcd-key'],
    ['etcd-user', 'etcd-password-file'],
    ['cert-file', 'key-file'],
  ] as const) {
    if ((values.text(cert) === '') !== (values.text(key) === '')) {
      throw new Error(`--${cert} and --${key} belong together`)
    }
  }
}

function flagsOf(values: FlagValues): ServiceFlags {
  checkPairs(values)
  const members = values.text('etcd')
  if (members === '' && values.text('etcd-user') !== '') throw new Error('--etcd-user needs --etcd')
  return {
    address: parseAddress(values.text('addr')),
    urlPrefix: values.text('host') || undefined,
    members: members === '' ? [] : members.split(',').map((one) => parseMember(one.trim())),
    caFile: values.text('etcd-cacert'),
    clientCertFile: values.text('etcd-cert'),
    clientKeyFile: values.text('etcd-key'),
    user: values.text('etcd-user'),
    passwordFile: values.text('etcd-password-file'),
    certFile: values.text('cert-file'),
    keyFile: values.text('key-file'),
    dataDir: values.text('data-dir'),
    listenClientUrl: values.text('listen-client-url'),
    listenPeerUrl: values.text('listen-peer-url'),
  }
}

/** Throws if a protection that a flag or variable asks for would not be in effect. */
function checkProtection(flags: ServiceFlags, environment: Environment): void {
  const { address, caFile, certFile, clientCertFile, members } = flags
  const upstream = caFile !== '' ? '--etcd-cacert' : clientCertFile !== '' ? '--etcd-cert' : ''
  const plain = endpointsProblem(
    'etcd',
    members.map(({ href }) => href),
  )
  if (upstream !== '' && plain !== undefined) throw new Error(`${upstream} ${plain}`)
  const tls = ['cert-file', certFile !== ''] as const
  const provides = { 'cert-file': tls, 'auto-tls': tls }
  const problem = subCommandProblem({ command: 'discovery', address, provides }, environment)
  if (problem !== undefined) throw new Error(problem)
}

/** Parses the arguments after `etcd discovery`. */
export function parseServiceFlags(
  words: readonly string[],
  environment: Environment = {},
): ServiceFlagsOutcome {
  const outcome = parseSubCommand(discoveryCommand, words)
  if (outcome.kind === 'print') return outcome
  try {
    const flags = flagsOf(outcome.values)
    checkProtection(flags, environment)
    return { kind: 'run', flags }
  } catch (error) {
    return { kind: 'print', stdout: '', stderr: `Error: ${failureText(error)}\n`, exitCode: 1 }
  }
}
