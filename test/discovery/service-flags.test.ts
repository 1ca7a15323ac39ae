// Goal: `etcd discovery serve` parses its command line. Method: compare the resulting settings or
// output.
import { expect, test } from 'vitest'
import { parseServiceFlags } from '../../src/discovery/service-flags.js'

test('by default, it runs an embedded member and listens on loopback', () => {
  expect(parseServiceFlags(['serve'])).toEqual({
    kind: 'run',
    flags: {
      address: '127.0.0.1:8087',
      urlPrefix: undefined,
      members: [],
      user: '',
      passwordFile: '',
      caFile: '',
      clientCertFile: '',
      clientKeyFile: '',
      certFile: '',
      keyFile: '',
      dataDir: 'discovery.etcd',
      listenClientUrl: 'http://127.0.0.1:2379',
      listenPeerUrl: 'http://127.0.0.1:2380',
    },
  })
})

test('short flags set the address, URL prefix and backing cluster', () => {
  const words = ['serve', '-a', ':80', '-h', 'https://d.test', '-e', 'http://a:1, https://b:2']
  const outcome = parseServiceFlags(words)
  expect(outcome).toMatchObject({
    flags: { address: ':80', urlPrefix: 'https://d.test' },
  })
  const members = outcome.kind === 'run' ? outcome.flags.members : []
  expect(members.map(({ href }) => href)).toEqual(['http://a:1', 'https://b:2'])
})

test('flags may precede the command', () => {
  const outcome = parseServiceFlags([
    '--addr',
    ':80',
    '--host=https://d.test',
    'serve',
    '--etcd=http://a:1',
  ])
  expect(outcome).toMatchObject({ kind: 'run', flags: { address: ':80' } })
})

test.each([['--help'], ['-e', 'x', '--help']])('serve %s prints the help', (...flags) => {
  const outcome = parseServiceFlags(['serve', ...flags])
  expect(outcome).toMatchObject({ kind: 'print', stderr: '', exitCode: 0 })
  expect(outcome.kind === 'print' ? outcome.stdout : '').toContain('--listen-peer-url')
})

test.each([
  [['--addr=:80'], 'unknown flag: --addr'],
  [['serv'], 'unknown command "serv" for "etcd discovery"'],
  [['serve', '--foo'], 'unknown flag: --foo'],
  [['serve', 'word'], 'unknown command "word" for "etcd discovery serve"'],
  [['serve', '-e', 'a:1'], '--etcd: Expected `http(s)://host:port`, got "a:1"'],
  [['serve', '-e', 'http://a/v2'], '--etcd: Expected `http(s)://host:port`, got "http://a/v2"'],
  [['serve', '-a', '8087'], '--addr: Expected `host:port`, got "8087"'],
  [['serve', '--cert-file', 'c'], '--cert-file and --key-file belong together'],
  [['serve', '--etcd-key', 'k'], '--etcd-cert and --etcd-key belong together'],
])('%j is rejected', (words, why) => {
  const outcome = parseServiceFlags(words)
  expect(outcome).toMatchObject({ kind: 'print', stdout: '', exitCode: 1 })
  expect(outcome.kind === 'print' ? outcome.stderr : '').toContain(`Error: ${why}`)
})
