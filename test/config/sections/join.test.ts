// Goal: invalid join settings are rejected with a hint, and secrets are not logged. Method: command
// lines and environment variables.
import { expect, test } from 'vitest'
import type { ConfigOutcome } from '../../../src/config/parse-config.js'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import { inviteToken, inviteUser } from '../../../src/core/auth/invite.js'

const TOKEN = inviteToken({
  user: inviteUser({ id: 'a1', expiresAtSeconds: 2_000_000_000, memberName: 'm2' }),
  password: 'secret',
})

const parse = (
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): ConfigOutcome => parseServerConfig(['--name', 'm2', ...args], variables, () => new Uint8Array())

function refusalOf(...args: readonly string[]): unknown {
  const outcome = parse(args)
  return outcome.kind === 'refuse' ? outcome.notices.at(-1)?.fields?.error : outcome.kind
}

test('--join implies the initial cluster state existing', () => {
  const outcome = parse(['--join', 'http://m1:2379, http://m3:2379'])
  expect(outcome.kind === 'run' && outcome.config).toMatchObject({
    join: { urls: ['http://m1:2379', 'http://m3:2379'], token: '', user: '' },
    initialClusterState: 'existing',
  })
  const without = parse(['--join', ''])
  expect(without.kind === 'run' && without.config).toMatchObject({ initialClusterState: 'new' })
})

test.each([
  [['--discovery-srv', 'example.com'], '--join and --discovery-srv are mutually exclusive'],
  [['--initial-cluster-state', 'new'], 'remove --initial-cluster-state=new'],
  [['--proxy', 'on'], '--join and --proxy are mutually exclusive'],
  [['--join-token', TOKEN.slice(0, 9)], '--join-token is not a valid token'],
  [['--join-token', TOKEN, '--join-user', 'root', '--join-password', 'x'], 'not both'],
  [['--join-user', 'root'], '--join-user and --join-password must both be set'],
])('--join is rejected together with %s', (flags, text) => {
  expect(refusalOf('--join', 'http://m1:2379', ...flags)).toContain(text)
})

test('--initial-cluster-state=existing rules out a bootstrap', () => {
  const flags = ['--join', 'http://m1:2379', '--initial-cluster', 'm2=http://localhost:2380']
  const outcome = parse([...flags, '--initial-cluster-state=existing'])
  expect(outcome.kind === 'run' && outcome.config).toMatchObject({ join: { hasFounders: false } })
})

test('--initial-cluster with --join names the members that may bootstrap', () => {
  const outcome = parse([
    '--join',
    'http://m1:2379',
    '--initial-cluster',
    'm2=http://localhost:2380',
  ])
  expect(outcome.kind === 'run' && outcome.config).toMatchObject({
    join: { hasFounders: true },
    initialClusterState: 'existing',
  })
  const without = parse(['--join', 'http://m1:2379'])
  expect(without.kind === 'run' && without.config).toMatchObject({ join: { hasFounders: false } })
})

test('a --join URL without a port is rejected by name', () => {
  expect(refusalOf('--join', 'http://m1')).toBe(
    '--join: endpoint "http://m1": missing port in address',
  )
})

test('neither the log nor the list of arguments shows a token or a password', () => {
  const flags = ['--join', 'http://m1:2379', `--join-token=${TOKEN}`]
  const outcomes = [
    parse(flags),
    parse([...flags.slice(0, 2), '--join-token', TOKEN]),
    parse(flags.slice(0, 2), { ETCD_JOIN_TOKEN: TOKEN }),
    parse(flags.slice(0, 2), { ETCD_JOIN_USER: 'root', ETCD_JOIN_PASSWORD: 'hidden-word' }),
  ]
  for (const outcome of outcomes) {
    expect(outcome.kind).toBe('run')
    const said = JSON.stringify(outcome.kind === 'run' && outcome.notices)
    expect(said).toContain('http://m1:2379')
    expect(said).not.toMatch(new RegExp(`${TOKEN}|hidden-word`))
  }
})
