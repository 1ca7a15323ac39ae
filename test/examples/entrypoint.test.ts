// Goal: user settings in any form override the image's defaults, and other programs run unchanged.
// Method: run the entrypoint with a fake `etcd` that prints its arguments and environment.
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect } from 'vitest'
import { linuxTest } from '../support/systems.js'

const ROOT = resolve(import.meta.dirname, '..', '..')
const DEFAULTS = {
  ETCD_ADVERTISE_CLIENT_URLS: 'http://localhost:2379',
  ETCD_DATA_DIR: '/data/etcd',
  ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379',
}

let directory = ''
beforeAll(() => {
  mkdirSync(join(ROOT, '.tmp'), { recursive: true })
  directory = mkdtempSync(join(ROOT, '.tmp', 'entrypoint-'))
  writeFileSync(join(directory, 'etcd'), '#!/bin/sh\necho "$@"\nenv | grep ^ETCD_ || true\n')
  chmodSync(join(directory, 'etcd'), 0o755)
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

/** The arguments and variables that etcd got, or the output of another program. */
function run(words: readonly string[], variables: Readonly<Record<string, string>> = {}) {
  const entrypoint = join(ROOT, 'examples', 'image', 'entrypoint')
  // The default data directory depends on the machine's mounts; image-volumes.test.ts covers it.
  const env = {
    PATH: `${directory}:${process.env.PATH}`,
    ETCD_DATA_DIR: '/data/etcd',
    ...variables,
  }
  const { stdout, stderr } = spawnSync(entrypoint, words, { env, encoding: 'utf8' })
  const [first = '', ...rest] = stdout.trimEnd().split('\n')
  const pairs = rest.map((line) => [
    line.slice(0, line.indexOf('=')),
    line.slice(line.indexOf('=') + 1),
  ])
  return { words: first, variables: Object.fromEntries(pairs), stderr }
}

linuxTest.each([
  [[], ''],
  [['--name', 'one'], '--name one'],
  [['etcd', '--name=one'], '--name=one'],
  [['gateway', 'start'], 'gateway start'],
])('%j starts etcd with externally reachable defaults', (words, shown) => {
  expect(run(words)).toEqual({ words: shown, variables: DEFAULTS, stderr: '' })
})

linuxTest('runs other programs unchanged', () => {
  expect(run(['echo', 'hello', 'etcd'])).toEqual({ words: 'hello etcd', variables: {}, stderr: '' })
})

linuxTest.each([
  ['a flag', ['--listen-client-urls', 'http://0.0.0.0:4001'], {}],
  ['a flag in one word', ['-listen-client-urls=http://0.0.0.0:4001'], {}],
  ['a variable', [], { ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:4001' }],
])('%s overrides one default, and the others adapt to it', (_, words, variables) => {
  const found = run(words, variables).variables
  const { ETCD_LISTEN_CLIENT_URLS: listen = '', ...rest } = found
  expect(['', 'http://0.0.0.0:4001']).toContain(listen)
  expect(rest).toEqual({
    ETCD_ADVERTISE_CLIENT_URLS: 'http://localhost:4001',
    ETCD_DATA_DIR: '/data/etcd',
  })
})

linuxTest(
  'listens with TLS if there is a certificate, and on a reachable peer URL if one is advertised',
  () => {
    const words = ['--cert-file', 'a.pem', '--auto-tls', '--peer-auto-tls']
    const peers = { ETCD_INITIAL_ADVERTISE_PEER_URLS: 'https://one:2380' }
    expect(run(words, peers).variables).toEqual({
      ...peers,
      ETCD_ADVERTISE_CLIENT_URLS: 'https://localhost:2379',
      ETCD_DATA_DIR: '/data/etcd',
      ETCD_LISTEN_CLIENT_URLS: 'https://0.0.0.0:2379',
      ETCD_LISTEN_PEER_URLS: 'https://0.0.0.0:2380',
    })
  },
)

linuxTest('a configuration file disables all defaults', () => {
  expect(run(['--config-file', 'etcd.yml'], { ETCD_DATA_DIR: '' }).variables).toEqual({
    ETCD_DATA_DIR: '',
  })
})

linuxTest("the Dockerfile has the package's version", () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const dockerfile = readFileSync(join(ROOT, 'examples', 'Dockerfile'), 'utf8')
  expect(dockerfile).toContain(`image.version="${version}"`)
  expect(dockerfile).toContain(`-t etcd-server:${version} `)
})
