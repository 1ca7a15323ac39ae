// Goal: a server with a root password never serves without authentication, and never reveals the
// password. Method: a server on loopback, with a client that calls from the first moment, and the
// variables of the image.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { connect } from '../../../src/client/index.js'
import { withHealthSocket } from '../../../src/cmd/etcd/health-socket.js'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import type { ClientChannel } from '../../../src/net/grpc/client-channel.js'
import {
  bootstrapRootAuth,
  missingPasswordProblem,
  takeRootPassword,
} from '../../../src/server/auth/root-password.js'
import type * as Server from '../../../src/server/etcd-server.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

/** Uses the build, because passwords are hashed in a worker thread that needs its script. */
const BUILT = '../../../dist/server/etcd-server.js'
const { EtcdServer } = (await import(BUILT)) as typeof Server

const PASSWORD = 'correct horse'
let directory = ''
const lines: string[] = []
const write = (message: string, fields?: unknown): void => {
  lines.push(message + JSON.stringify(fields))
}
const log = { isDebugEnabled: true, debug: write, info: write, warn: write, error: write }

beforeAll(() => {
  mkdirSync(resolve('.tmp'), { recursive: true })
  directory = mkdtempSync(join(resolve('.tmp'), 'password-'))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

function start(rootPassword?: string, noAuthError?: string): Promise<Server.EtcdServer> {
  const url = 'http://127.0.0.1:0'
  const outcome = parseServerConfig(
    [
      ...['--data-dir', join(directory, 'data'), '--initial-cluster', `default=${url}`],
      ...['--listen-peer-urls', url, '--initial-advertise-peer-urls', url],
      ...['--listen-client-urls', url, '--advertise-client-urls', url, '--bcrypt-cost', '4'],
    ],
    {},
    () => new Uint8Array(),
    () => undefined,
  )
  if (outcome.kind !== 'run') throw new Error(JSON.stringify(outcome))
  const config = withHealthSocket(outcome.config, { HEALTH_SOCKET: join(directory, 'health.sock') })
  return EtcdServer.start({ config, log, rootPassword, noAuthError, onEnd: () => undefined })
}

test('enables authentication before it serves, also with existing data', async () => {
  const open = await start()
  const writer = connect({ endpoints: [...open.clientUrls] })
  await writer.put('secret', 'treasure')
  await writer.close()
  // Clients would now need a v2 user to enable v3 authentication.
  const v2 = `${open.clientUrls[0]}/v2/auth`
  await fetch(`${v2}/users/root`, { method: 'PUT', body: '{"user":"root","password":"v2"}' })
  expect((await fetch(`${v2}/enable`, { method: 'PUT' })).status).toBe(200)
  await open.stop()
  await expect(start(undefined, 'set a password')).rejects.toThrow('set a password')

  for (const password of [PASSWORD, 'another one, which comes too late']) {
    const server = await start(password)
    const endpoints = [...server.clientUrls]
    const stranger = connect({ endpoints })
    await expect(stranger.get('secret')).rejects.toThrow('user name is empty')
    const root = connect({ endpoints, user: 'root', password: PASSWORD })
    expect((await root.get('secret'))?.value).toBe('treasure')
    await Promise.all([stranger.close(), root.close()])
    await server.stop()
  }
  await (await start(undefined, 'set a password')).stop()
  expect(lines.join('\n')).not.toContain(PASSWORD)
})

test('removes the password from the environment, or reads it from the named file', () => {
  const variables = { ETCD_ROOT_PASSWORD: PASSWORD, ETCD_NAME: 'one' }
  expect(takeRootPassword(variables)).toBe(PASSWORD)
  expect(variables).toEqual({ ETCD_NAME: 'one' })
  const file = join(directory, 'password')
  writeFileSync(file, `${PASSWORD}\n`)
  expect(takeRootPassword({ ETCD_ROOT_PASSWORD_FILE: file })).toBe(PASSWORD)
  expect(takeRootPassword({})).toBeUndefined()
})

test('an empty password is rejected unless ALLOW_NONE_AUTHENTICATION is set', () => {
  expect(() => takeRootPassword({ ETCD_ROOT_PASSWORD: '' })).toThrow('ETCD_ROOT_PASSWORD is empty')
  const open = { ETCD_ROOT_PASSWORD: '', ALLOW_NONE_AUTHENTICATION: 'yes' }
  expect(takeRootPassword(open)).toBeUndefined()
})

test('only ALLOW_NONE_AUTHENTICATION=no asks for authentication', () => {
  const problem = (value: string | undefined) =>
    missingPasswordProblem({ ALLOW_NONE_AUTHENTICATION: value })
  for (const value of [undefined, '', 'yes', '"yes"', 'True'])
    expect(problem(value)).toBeUndefined()
  expect(problem('no')).toContain('set ETCD_ROOT_PASSWORD')
})

test.each([
  ['leaves the work to a leader that does it', true],
  ['does the work itself if the leader does not', false],
])('a follower %s', async (_, doesLeaderEnable) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  let isEnabled = false
  const unary = vi.fn(async () => ({ users: [], roles: [] }))
  const done = bootstrapRootAuth({
    channel: { unary } as unknown as ClientChannel,
    password: PASSWORD,
    isEnabled: () => isEnabled,
    isLeader: () => false,
    log: new MemoryLog(),
  })
  await vi.advanceTimersByTimeAsync(2000)
  expect(unary).not.toHaveBeenCalled()
  isEnabled = doesLeaderEnable
  await vi.advanceTimersByTimeAsync(10_000)
  await done
  expect(unary.mock.calls.length > 0).toBe(!doesLeaderEnable)
})
