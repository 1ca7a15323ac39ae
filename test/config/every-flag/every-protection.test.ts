// Goal: for every protective setting, source and kind of listener, either the start fails or the
// protection is in effect. Method: parse every combination, start each distinct configuration, and
// connect without the credential. A new setting fails here until it is classified.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { request as plainRequest } from 'node:http'
import { type RequestOptions, request as secureRequest } from 'node:https'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { startV2Proxy } from '../../../src/cmd/etcd/v2-proxy-command.js'
import { environmentName, yamlPath } from '../../../src/config/flags/flag-definition.js'
import { findFlag, flagTable } from '../../../src/config/flags/flag-table.js'
import type { ConfigOutcome } from '../../../src/config/parse-config.js'
import { protectiveFlags } from '../../../src/config/protection/protective-settings.js'
import type { ServerConfig } from '../../../src/config/server-config.js'
import { discoveryCommand } from '../../../src/discovery/service-flags.js'
import { grpcProxyCommand } from '../../../src/proxy/grpc/grpc-proxy-settings.js'
import { gatewayCommand } from '../../../src/proxy/tcp/gateway-settings.js'
import { EtcdServer } from '../../../src/server/etcd-server.js'
import { type Issued, issue, revocationListOf } from '../../platform/tls/issuer.js'
import { given } from '../given.js'
import { SUBCOMMAND_FLAGS, UNPROTECTIVE } from './classification.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync(resolve('.tmp', 'protection-'))
const file = (name: string): string => join(directory, name)
/** The CA has signed this certificate and revoked it, and no list allows its name. */
let stranger: Issued
beforeAll(async () => {
  const ca = await issue('ca', { authority: true })
  const { cert, key } = await issue('server', {}, ca)
  stranger = await issue('stranger', {}, ca)
  const crl = await revocationListOf(ca, [stranger.serial])
  for (const [name, content] of Object.entries({ ca: ca.cert, cert, key, crl }))
    writeFileSync(file(name), content)
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

type Values = Readonly<Record<string, string>>
type Side = 'client' | 'peer'

interface Probe {
  readonly value: string
  readonly side?: Side
  /** Settings that the protection needs besides those of the listener. */
  readonly with?: Values
  /** The request that must be rejected; `plain` is any request without TLS. */
  readonly intruder?: 'plain' | 'anonymous' | 'stranger' | RequestOptions
  /** For a setting that rejects no client. `every-flag.test.ts` lists the test of its effect. */
  readonly isInEffect?: (config: ServerConfig) => boolean
}

const prefixOf = (side: Side): string => (side === 'peer' ? 'peer-' : '')

function tlsProbes(side: Side): Readonly<Record<string, Probe>> {
  const prefix = prefixOf(side)
  const key = { [`${prefix}key-file`]: file('key') }
  return {
    [`${prefix}cert-file`]: { side, value: file('cert'), with: key, intruder: 'plain' },
    [`${prefix}auto-tls`]: { side, value: 'true', intruder: 'plain' },
    [`${prefix}trusted-ca-file`]: { side, value: file('ca'), intruder: 'anonymous' },
    [`${prefix}ca-file`]: { side, value: file('ca'), intruder: 'anonymous' },
    [`${prefix}client-cert-auth`]: { side, value: 'true', intruder: 'anonymous' },
    [`${side}-cert-allowed-cn`]: { side, value: 'friend', intruder: 'stranger' },
    [`${side}-cert-allowed-hostname`]: { side, value: 'friend.test', intruder: 'stranger' },
    [`${side}-crl-file`]: { side, value: file('crl'), intruder: 'stranger' },
  }
}

const TLS_1_2 = { maxVersion: 'TLSv1.2' } as const
const DISCOVERY = { 'discovery-token': 't', 'discovery-endpoints': 'd.test:1' }
const PROBES: Readonly<Record<string, Probe>> = {
  ...tlsProbes('client'),
  ...tlsProbes('peer'),
  'tls-min-version': { value: 'TLS1.3', intruder: TLS_1_2 },
  'cipher-suites': {
    value: 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
    intruder: { ...TLS_1_2, ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384' },
  },
  'host-whitelist': {
    value: 'a.test',
    intruder: { path: '/v2/keys', headers: { host: 'b.test' } },
  },
  'enable-v2': { value: 'false', isInEffect: (config) => !config.enableV2 },
  proxy: { value: 'readonly', isInEffect: (config) => config.v2Proxy.mode === 'readonly' },
  'certificate-recheck-interval': {
    value: '1m',
    isInEffect: (config) => config.certificateRecheckIntervalMs > 0,
  },
  'audit-log': { value: 'stderr', isInEffect: (config) => config.audit.output !== '' },
  'audit-log-on-failure': {
    value: 'block',
    with: { 'audit-log': 'stderr' },
    isInEffect: (config) => config.audit.blocksOnFailure,
  },
  'backup-dir': { value: 'b', isInEffect: (config) => config.backups !== undefined },
  'backup-encryption-recipients': {
    value: 'age1a',
    with: { 'backup-dir': 'b' },
    isInEffect: (config) => config.backups?.recipients.length === 1,
  },
  'discovery-cacert': {
    value: 'a',
    with: DISCOVERY,
    isInEffect: ({ discovery }) => discovery.kind === 'v3' && discovery.service.caFile !== '',
  },
  'discovery-insecure-transport': {
    value: 'false',
    with: DISCOVERY,
    isInEffect: ({ discovery }) =>
      discovery.kind === 'v3' && !discovery.service.isInsecureTransport,
  },
}

/** Stands for an address that other machines reach. A member that starts binds loopback instead. */
const REMOTE = '192.0.2.1'
const [HTTP, HTTPS] = [`http://${REMOTE}:0`, `https://${REMOTE}:0`]

/** The kinds of listener, without the setting under test. */
function listenersOf(side: Side): Readonly<Record<string, Values>> {
  const prefix = prefixOf(side)
  const urls = `listen-${side}-urls`
  const pair = { [`${prefix}cert-file`]: file('cert'), [`${prefix}key-file`]: file('key') }
  const withCa = { ...pair, [`${prefix}trusted-ca-file`]: file('ca') }
  const kinds = {
    http: { [urls]: HTTP },
    'http with files': { [urls]: HTTP, ...withCa },
    'https with a generated certificate': { [urls]: HTTPS, [`${prefix}auto-tls`]: 'true' },
    https: { [urls]: HTTPS, ...pair },
    'https with a CA': { [urls]: HTTPS, ...withCa },
  }
  if (side === 'peer') return kinds
  const ofProxy = Object.entries(kinds).map(([kind, values]) => [
    `${kind}, v2 proxy`,
    { ...values, proxy: 'on' },
  ])
  const withHttpPort = { ...kinds['https with a CA'], 'listen-client-http-urls': HTTP }
  return { ...kinds, ...Object.fromEntries(ofProxy), 'https and a plain HTTP port': withHttpPort }
}

/** Certificates and CA files also serve outgoing connections, so these need no TLS listener. */
const isForDialing = (name: string, side: Side, listener: Values): boolean =>
  listener[`listen-${side}-urls`] === HTTP &&
  (name.endsWith('ca-file') ||
    (/cert-file|auto-tls/.test(name) && (side === 'peer' || listener.proxy === 'on')))

const argvOf = (values: Values) => Object.entries(values).map(([name, text]) => `--${name}=${text}`)

function yamlOf(values: Values): string {
  const root = {}
  for (const [name, text] of Object.entries(values)) {
    const flag = findFlag(name)
    const path = [...((flag && yamlPath(flag)) ?? [name])]
    const key = path.pop() ?? name
    const parent = path.reduce<Record<string, object>>((map, step) => {
      map[step] ??= {}
      return map[step] as Record<string, object>
    }, root)
    Object.assign(parent, { [key]: text })
  }
  return stringify(root)
}

/** Every way to ask for one setting, given all the others. */
function sourcesOf(name: string, value: string, others: Values): Record<string, ConfigOutcome> {
  const [own, variable] = [{ [name]: value }, { [environmentName(name)]: value }]
  const inFile = (text: string, argv: readonly string[] = [], environment = {}) =>
    given(['--config-file=c', ...argv], environment, { c: text })
  const rest = yamlOf(others)
  return {
    flag: given(argvOf({ ...others, ...own })),
    variable: given(argvOf(others), variable),
    key: inFile(yamlOf({ ...others, ...own })),
    'flag with a file': inFile(rest, argvOf(own)),
    'variable with a file': inFile(rest, [], variable),
    'top-level key': inFile(`${rest}${stringify(own)}`),
    'nested key': inFile(`${rest}${stringify({ etcd: own })}`),
    'earlier section': inFile(`${yamlOf(own)}${rest}`),
    'later document': inFile(`${rest}---\n${yamlOf(own)}`),
  }
}

const ignore = (): void => undefined
const log = { isDebugEnabled: false, debug: ignore, info: ignore, warn: ignore, error: ignore }

async function start(parsed: ServerConfig, side: Side) {
  const onLoopback = <Url>(urls: Url): Url =>
    JSON.parse(JSON.stringify(urls).replaceAll(REMOTE, '127.0.0.1'))
  const dataDir = mkdtempSync(file('data-'))
  const config = {
    ...parsed,
    dataDir,
    walDir: join(dataDir, 'member', 'wal'),
    listenClientUrls: onLoopback(parsed.listenClientUrls),
    listenClientHttpUrls: onLoopback(parsed.listenClientHttpUrls),
    listenPeerUrls: onLoopback(parsed.listenPeerUrls),
  }
  if (config.v2Proxy.mode !== 'off')
    return startV2Proxy({ config, log, findPeerUrls: async () => [] })
  const server = await EtcdServer.start({ config, log, onEnd: ignore })
  const addresses = side === 'peer' ? server.peerAddresses : server.clientAddresses
  return { addresses, stop: () => server.stop() }
}

/** Whether a request gets past TLS and the check of its host. */
function isAdmitted(url: string, options: RequestOptions): Promise<boolean> {
  const send = url.startsWith('https') ? secureRequest : plainRequest
  return new Promise((done) => {
    const all = { path: '/version', agent: false, rejectUnauthorized: false, ...options }
    send(url, all, (response) => done(![400, 421].includes(response.resume().statusCode ?? 0)))
      .on('error', () => done(false))
      .end()
  })
}

/** The URLs at which the intruder is admitted. */
async function openUrls(config: ServerConfig, probe: Probe): Promise<readonly string[]> {
  const { side = 'client', intruder } = probe
  const certificate = intruder === 'stranger' ? { cert: stranger.cert, key: stranger.key } : {}
  const options = typeof intruder === 'object' ? intruder : certificate
  const schemes = intruder === 'plain' ? ['http'] : ['http', 'https']
  const { addresses, stop } = await start(config, side)
  try {
    const urls = addresses.flatMap((address) => schemes.map((scheme) => `${scheme}://${address}`))
    const admitted = await Promise.all(urls.map((url) => isAdmitted(url, options)))
    return urls.filter((_, at) => admitted[at])
  } finally {
    await stop()
  }
}

const COMMON = {
  'listen-client-urls': 'http://127.0.0.1:0',
  'advertise-client-urls': 'http://127.0.0.1:0',
  'listen-peer-urls': 'http://127.0.0.1:0',
  'unsafe-no-fsync': 'true',
}

/** A setting without a side applies to the kind of client listener that it is about. */
function kindsOf(name: string, probe: Probe): readonly (readonly [string, Values])[] {
  if (probe.intruder === undefined) return [['any', {}]]
  const kinds = Object.entries(listenersOf(probe.side ?? 'client'))
  if (probe.side !== undefined) return kinds
  return kinds.filter(([kind]) =>
    (name === 'host-whitelist' ? /^http(,|$)/ : /^https(,|$)/).test(kind),
  )
}

test.each(Object.entries(PROBES))(
  '--%s is in effect, or the start fails',
  async (name, probe) => {
    const started = new Set<string>()
    for (const [kind, listener] of kindsOf(name, probe)) {
      if (isForDialing(name, probe.side ?? 'client', listener)) continue
      const all: Values = { ...COMMON, ...listener, ...probe.with }
      const { [name]: _, ...others } = all
      for (const [source, outcome] of Object.entries(sourcesOf(name, probe.value, others))) {
        if (outcome.kind !== 'run') continue
        const { config } = outcome
        const identity = JSON.stringify(config)
        if (started.has(identity)) continue
        started.add(identity)
        const where = `${source}; ${kind}`
        if (probe.isInEffect !== undefined) expect(probe.isInEffect(config), where).toBe(true)
        else expect(await openUrls(config, probe), where).toEqual([])
      }
    }
    expect(started.size).toBeGreaterThan(0)
  },
  120_000,
)

test('the intruders are admitted without the protection', async () => {
  for (const [name, probe] of Object.entries(PROBES)) {
    if (probe.intruder === undefined || !/tls-min|cipher|host-white|auto-tls|crl/.test(name))
      continue
    const kinds = Object.fromEntries(kindsOf(name, probe))
    const listener =
      probe.intruder === 'plain'
        ? kinds.http
        : (kinds['https with a CA'] ?? kinds.https ?? kinds.http)
    const outcome = given(argvOf({ ...COMMON, ...listener }))
    expect(outcome.kind === 'run' && (await openUrls(outcome.config, probe)), name).toHaveLength(1)
  }
}, 120_000)

test('every setting of a member is classified', () => {
  const protective = protectiveFlags.map(({ name }) => name)
  expect(Object.keys(PROBES).sort()).toEqual([...protective].sort())
  const names = flagTable.filter(({ kind }) => kind !== 'ignored' && kind !== 'removed')
  expect([...protective, ...UNPROTECTIVE].sort()).toEqual(names.map(({ name }) => name).sort())
})

test.each([
  grpcProxyCommand,
  gatewayCommand,
  discoveryCommand,
])('every flag of etcd $use is classified', ({ use, commands = [] }) => {
  const names = commands.flatMap(({ flags = [] }) => flags.map(({ name }) => name))
  expect(
    Object.values(SUBCOMMAND_FLAGS[use] ?? {})
      .flat()
      .sort(),
  ).toEqual(names.sort())
})
