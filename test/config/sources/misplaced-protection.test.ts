// Goal: an unknown key fails the start if it was meant to turn protection on, and only then.
// Method: small configuration files.
import { expect, test } from 'vitest'
import { errorOf, givenYaml } from '../given.js'

const CLIENT = 'client-transport-security'
const PEER = 'peer-transport-security'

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
  [`${PEER}: {crl-file: r}`, '--peer-crl-file has no key'],
  ['client-crl-file: r', '--client-crl-file has no key'],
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
  `client-cert-auth: true\n${CLIENT}: {client-cert-auth: true}`,
  `${CLIENT}: {ca-file: ca, trusted-ca-file: ca}`,
  `${PEER}: {peer-client-cert-auth: true, trusted-ca-file: ca}`,
  `x-shared: &tls {trusted-ca-file: ca}\n${CLIENT}: *tls`,
  'discovery-config: {client: {secure: {cert-file: c}}}',
])('%j starts', (text) => {
  expect(givenYaml(text).kind).toBe('run')
})
