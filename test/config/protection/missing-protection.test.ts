// Goal: a request for protection fails the start if it is not in effect, and only then, with an
// error that names the request and the remedy. Method: small files, command lines and environments.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parseSubCommand } from '../../../src/cli/sub-command.js'
import type { Environment } from '../../../src/config/sources/environment.js'
import { parseServiceFlags } from '../../../src/discovery/service-flags.js'
import { grpcProxyCommand, grpcProxyProblem } from '../../../src/proxy/grpc/grpc-proxy-settings.js'
import { createDirectory } from '../every-flag/running.js'
import { configOf, errorOf, given, givenYaml } from '../given.js'

const CLIENT = 'client-transport-security'
const PEER = 'peer-transport-security'
const HTTPS = 'listen-client-urls: https://127.0.0.1:1\n'
const ONCE = 'write each key and section once'

test.each([
  ['client-cert-auth: true', `client-cert-auth under ${CLIENT}`],
  ['Client_Cert_Auth: yes', `client-cert-auth under ${CLIENT}`],
  ['trusted-ca-file: ca', `trusted-ca-file under ${CLIENT}`],
  ['peer-client-cert-auth: "true"', `client-cert-auth under ${PEER}`],
  ['peer-cert-allowed-cn: [a]', `allowed-cn under ${PEER}`],
  [`${CLIENT}:\nauto-tls: true`, `auto-tls under ${CLIENT}`],
  [`${CLIENT}: {ca-file: ca}`, `trusted-ca-file under ${CLIENT}`],
  [`${CLIENT}: {tls-min-version: TLS1.3}`, 'tls-min-version at the top level'],
  [`${PEER}: {enable-v2: false}`, 'enable-v2 at the top level'],
  [`${PEER}: {peer-trusted-ca-file: ca}`, `trusted-ca-file under ${PEER}`],
  [`${PEER}: {peer-crl-file: r}`, `crl-file under ${PEER}`],
  ['client-crl-file: r', `crl-file under ${CLIENT}`],
  ['clientCertAuth: true', `client-cert-auth under ${CLIENT}`],
  [`${CLIENT}: {auto-tls: true}\n${CLIENT}: {}`, ONCE],
  [`${CLIENT}: {auto-tls: true, auto-tls: false}`, ONCE],
  [`${CLIENT}: {Auto-TLS: true, auto-tls: false}`, ONCE],
  ['enable-v2: false\n<<: {enable-v2: true}', ONCE],
  [`name: a\n---\n${PEER}:\n  allowed-cn:\n  - a`, ONCE],
  ['name: a\n...\naudit-log: a', ONCE],
  ['  name: a\naudit-log: a', ONCE],
  ['name: a\n---\nb: *unknown\naudit-log: a\naudit-log: ""\nc: {{ d', ONCE],
  ['peer-transport-secuirty: {client-cert-auth: true}', `client-cert-auth under ${PEER}`],
  [`etcd: {${CLIENT}: {allowed-hostname: a}}`, `allowed-hostname under ${CLIENT}`],
])('%j fails the start', (text, step) => {
  expect(errorOf(givenYaml(text))).toMatch(new RegExp(`^the key .* has no effect.*${step}`))
})

test.each([
  'client-cert-auth: false',
  'client-cert-auth: "False"\nauto-tls: 0\nenable_v2: "True"',
  'client-cert-auth: no\ntrusted-ca-file:\nca-file: ""\npeer-cert-allowed-cn: []',
  `${CLIENT}: {tls-min-version: TLS1.2, host-whitelist: '*'}`,
  `${HTTPS}client-cert-auth: true\n${CLIENT}: {cert-file: c, key-file: k, trusted-ca-file: ca}`,
  `${PEER}: &tls {auto-tls: true}\n${CLIENT}: {<<: *tls, auto-tls: false}`,
  'audit-log: a\naudit-log: b\n---\naudit-log: c',
  'name: a\n---\n# client-cert-auth: true\n{{ auto-tls',
  'backup-encryption-recipients: [age1a]',
  `${CLIENT}: {ca-file: ca, trusted-ca-file: ca}`,
  `${PEER}: {peer-client-cert-auth: true, trusted-ca-file: ca}`,
  `x-shared: &tls {trusted-ca-file: ca}\n${CLIENT}: *tls`,
  'discovery-config: {client: {secure: {cert-file: c}}}',
])('%j starts', (text) => {
  expect(givenYaml(text).kind).toBe('run')
})

test('a large file is searched under its unknown keys too', () => {
  const text = `notes: ${'x'.repeat(2 ** 18)}\netcd:\n  audit-log: a\n`
  expect(errorOf(givenYaml(text))).toContain('the key etcd.audit-log has no effect')
})

test('revocation lists have keys', () => {
  const tls = (list: string) => `{cert-file: c, key-file: k, trusted-ca-file: a, crl-file: ${list}}`
  const config = configOf(givenYaml(`${HTTPS}${CLIENT}: ${tls('one')}\n${PEER}: ${tls('two')}`))
  expect(config.clientTls.revocationListFile).toBe('one')
  expect(config.peerTls.revocationListFile).toBe('two')
})

/** Splits words into arguments and variables. */
function split(line: string): readonly [readonly string[], Environment] {
  const words = line.split(' ')
  const variables = words.filter((word) => /^[A-Z]/.test(word))
  const environment = Object.fromEntries(variables.map((word) => word.split('=')))
  return [words.filter((word) => !variables.includes(word)), environment]
}

const listen = (urls: string): string =>
  `--listen-client-urls=${urls} --advertise-client-urls=${urls}`
const PLAIN = 'http://10.0.0.1:1'
const SECURE = 'https://10.0.0.1:2'
const PAIR = '--cert-file=c --key-file=k'
const MTLS = `${PAIR} --trusted-ca-file=a --client-cert-auth`
const PEER_FILES = '--peer-cert-file=c --peer-key-file=k --peer-trusted-ca-file=a'
const FILES = { 'c.yml': 'name: a', 'backups.yml': 'backup-dir: b' }

test.each([
  [
    '--config-file=c.yml --enable-v2=false',
    /^--enable-v2 has no effect with --config-file.*as enable-v2 at/,
  ],
  ['--config-file=c.yml -ca-file=a', /^--ca-file has no effect.*as trusted-ca-file under client-/],
  ['--config-file=c.yml ETCD_AUTO_TLS="yes"', /^ETCD_AUTO_TLS has no effect with --config-file/],
  ['--config-file=backups.yml ETCD_BACKUP_ENCRYPTION_RECIPIENTS=age1a', /^ETCD_BACKUP_ENCRYPTION_/],
  [
    `${listen(SECURE)} ${PAIR} ETCD_CA_FILE=a`,
    /program, or else rename it to ETCD_TRUSTED_CA_FILE$/,
  ],
  [`${listen(SECURE)} ${MTLS} ETCD_CRL_FILE=r`, /rename it to ETCD_CLIENT_CRL_FILE/],
  [`${listen(PLAIN)} ${PAIR}`, /^--cert-file needs TLS, but --listen-client-urls has no https URL/],
  [
    `${listen(SECURE)} ${MTLS} --listen-client-http-urls=${PLAIN}`,
    /--listen-client-http-urls has no/,
  ],
  [`${listen(PLAIN)} ${MTLS} --listen-metrics-urls=${SECURE}`, /--listen-client-urls has no https/],
  [`--discovery-token=t --discovery-endpoints=${PLAIN} --discovery-cacert=a`, /has only http URLs/],
])('%s fails the start', (line, error) => {
  expect(errorOf(given(...split(line), FILES))).toMatch(error)
})

test.each([
  ['a CA file alone', `${listen(SECURE)} ${PAIR} --trusted-ca-file=a`],
  ['a CA file for outgoing connections', `${listen(PLAIN)} --trusted-ca-file=a`],
  ['a local plaintext URL', `${listen(`${SECURE},http://127.0.0.1:1`)} ${MTLS}`],
  ['a local HTTP port', `${listen(SECURE)} ${MTLS} --listen-client-http-urls=http://[::1]:1`],
  ['TLS for metrics only', `${listen(PLAIN)} ${PAIR} --listen-metrics-urls=${SECURE}`],
  ['certificates for metrics only', `${MTLS} --listen-metrics-urls=${SECURE}`],
  [
    'automatic TLS with the default client URL',
    `--auto-tls --peer-auto-tls --listen-peer-urls=${SECURE}`,
  ],
  ['a single member with peer flags', `${PEER_FILES} --peer-client-cert-auth`],
  ['a member that only dials with TLS', `--listen-peer-urls=${PLAIN} ${PEER_FILES}`],
  [
    'a member that moves to TLS',
    `${listen(`${PLAIN},${SECURE}`)} ${MTLS} --listen-peer-urls=${PLAIN},${SECURE} ${PEER_FILES} --peer-client-cert-auth`,
  ],
  ['a v2 proxy that dials with TLS', `--proxy=on ${listen(PLAIN)} ${PAIR} -ca-file=a`],
  ["another program's variables", 'ETCD_CA_FILE=a ETCD_CA_CERT_FILE=a ETCD_CACERT=a'],
  ["Debian's unit with a file", '--config-file=c.yml ETCD_NAME=h ETCD_DATA_DIR=/none/default'],
  [
    "Bitnami's defaults with a file",
    '--config-file=c.yml ETCD_AUTO_TLS=false ETCD_CLIENT_CERT_AUTH=false ETCD_PEER_AUTO_TLS=no ETCD_CERT_FILE= ETCD_TRUSTED_CA_FILE="" ETCD_AUTH_TOKEN=jwt',
  ],
])('%s starts', (_, line) => {
  expect(given(...split(line), FILES)).toMatchObject({ kind: 'run' })
})

test('a file without data-dir does not hide the data that a variable names', () => {
  const directory = createDirectory()
  const start = (text: string) =>
    given(['--config-file=c'], { ETCD_DATA_DIR: directory }, { c: text })
  expect(start('name: a').kind).toBe('run')
  mkdirSync(join(directory, 'member'))
  expect(errorOf(start('name: a'))).toContain(`would start without its data in ${directory}`)
  expect(start('data-dir: other').kind).toBe('run')
})

describe('subcommands', () => {
  function problemOf(line: string): string {
    const [[command, ...words], environment] = split(line)
    if (command === 'discovery') {
      const outcome = parseServiceFlags(['serve', ...words], environment)
      return outcome.kind === 'run' ? '' : outcome.stderr
    }
    const outcome = parseSubCommand(grpcProxyCommand, ['start', ...words])
    return outcome.kind === 'run' ? (grpcProxyProblem(outcome.values, environment) ?? '') : 'usage'
  }
  const PROXY = 'grpc-proxy --listen-addr=0.0.0.0:1'

  test.each([
    [`${PROXY} --client-crl-file=r`, '--client-crl-file has no effect without --cert-file'],
    [`${PROXY} --auto-tls --client-crl-file=r`, '--client-crl-file has no effect without'],
    [`${PROXY} --auto-tls --trusted-ca-file=a`, '--trusted-ca-file has no effect without'],
    [`${PROXY} ${PAIR} --client-crl-file=r`, '--client-crl-file needs a CA file'],
    [`${PROXY} --metrics-addr=${SECURE}`, '--metrics-addr is an https URL'],
    [`${PROXY} --cacert=a --endpoints=${PLAIN}`, '--cacert needs TLS, but --endpoints has only'],
    [`${PROXY} ${PAIR} ETCD_CLIENT_CERT_AUTH=true`, 'pass --trusted-ca-file, or unset it'],
    [`${PROXY} ETCD_CERT_FILE=c`, 'ETCD_CERT_FILE has no effect on etcd grpc-proxy'],
    [`discovery --etcd=${PLAIN} --etcd-cacert=a`, '--etcd-cacert needs TLS'],
    [`discovery --addr=:1 ${PAIR} ETCD_TRUSTED_CA_FILE=a`, 'would leave :1 unprotected: unset it'],
  ])('%s fails the start', (line, error) => {
    expect(problemOf(line)).toContain(error)
  })

  test.each([
    'grpc-proxy ETCD_CERT_FILE=c ETCD_CLIENT_CERT_AUTH=true',
    `${PROXY} ${PAIR} --trusted-ca-file=a ETCD_CERT_FILE=c ETCD_CLIENT_CERT_AUTH=true`,
    `${PROXY} --cacert=a --endpoints=10.0.0.1:1 ETCD_PEER_CERT_FILE=c ETCD_CIPHER_SUITES=s`,
    `discovery --addr=:1 ${PAIR} --etcd=${SECURE} --etcd-cacert=a ETCD_CERT_FILE=c`,
  ])('%s starts', (line) => {
    expect(problemOf(line)).toBe('')
  })
})
