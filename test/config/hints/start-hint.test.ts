// Goal: a rejected setting and a failed start add a hint after etcd's error text. Method: common
// mistakes in flags and variables, and a port that this process holds.
import { closeSync, openSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { expect, test } from 'vitest'
import { startHint } from '../../../src/config/hints/start-hint.js'
import { startFailureNotices } from '../../../src/config/parse-config.js'
import { configOf, errorOf, given } from '../given.js'

/** The last line on standard error, or the field of the last line of the log. */
function hintOf(outcome: ReturnType<typeof given>): string {
  if (outcome.kind === 'run') return 'it runs'
  const hint = outcome.kind === 'refuse' ? outcome.notices.at(-1)?.fields.hint : undefined
  return String(hint ?? outcome.stderr?.trimEnd().split('\n').at(-1))
}

test.each([
  ['--listen-client-urls=127.0.0.1:2379', 'add a scheme to the URL: http://127.0.0.1:2379'],
  ['--listen-peer-urls=localhost:2380', 'add a scheme to the URL: http://localhost:2380'],
  ['--listen-client-urls=http://127.0.0.1', 'add a port: http://127.0.0.1:2379'],
  ['--cors=https://a.example', 'add the port of the web page: https://a.example:443'],
  ['--listen-client-urls=http://127.0.0.1:2379,', 'the list has an empty item'],
  ['--listen-client-urls=http://127.0.0.1:2379/', 'write http://127.0.0.1:2379'],
  ['--listen-peer-urls=http://etcd-0.example:2380', 'listen on an IP address of this machine'],
  ['--quota-backend-bytes=8GB', 'write 8GiB, which is 8589934592 bytes, or 8000000000'],
  ['--snapshot-count=10k', 'write 10000'],
  ['--snapshot-count=10,000', 'write 10000'],
  ['--grpc-keepalive-timeout=20', 'write 20s or 20ms'],
  ['--auto-compaction-retention=1d', 'write 24h'],
  ['--corrupt-check-time=2d', 'write 48h'],
  ['--enable-pprof=yes', 'valid values: true, false'],
  ['--initial-cluster-state=New', 'valid values: new, existing'],
  ['--auto-compaction-mode=PERIODIC', 'valid values: periodic, revision'],
  ['--logger=capnslog', 'remove --logger'],
  ['--log-level=warning', 'valid values: debug, info, warn'],
  ['\u2013name=a', 'type --name=a'],
  ['--name=a b', 'it runs'],
])('%s: %s', (word, hint) => {
  expect(hintOf(given([word]))).toContain(hint)
})

test.each([
  [
    'parse "10.0.0.1:2380": first path segment in URL cannot contain colon',
    'add a scheme to the URL: http://10.0.0.1:2380',
  ],
  [
    'URL scheme must be http, https, unix, or unixs: ',
    'write NAME=URL, such as default=http://localhost:2380',
  ],
])('an invalid --initial-cluster gets a hint at startup: %s', (reason, hint) => {
  expect(startHint(`error setting up initial cluster: ${reason}`)).toBe(hint)
})

test('a variable gets the same hint as its flag', () => {
  const outcome = given([], { ETCD_QUOTA_BACKEND_BYTES: '8GB' })
  expect(errorOf(outcome)).toBe('invalid value "8GB" for ETCD_QUOTA_BACKEND_BYTES: parse error')
  expect(hintOf(outcome)).toContain('write 8GiB')
})

test.each([
  ['--quota-backend-bytes=8GiB', { quotaBackendBytes: 8_589_934_592 }],
  ['--quota-backend-bytes=8Gi', { quotaBackendBytes: 8_589_934_592 }],
  ['--quota-backend-bytes=8.589934592e+09', { quotaBackendBytes: 8_589_934_592 }],
  ['--heartbeat-interval=200ms', { heartbeatIntervalMs: 200 }],
  ['--election-timeout=2s', { electionTimeoutMs: 2000 }],
])('%s is accepted, because it is unambiguous', (word, expected) => {
  expect(configOf(given([word]))).toMatchObject(expected)
})

test('a boolean flag consumes a following true or false, but no other word', () => {
  const { enablePprof, name } = configOf(given(['--enable-pprof', 'true', '--name', 'a']))
  expect([enablePprof, name]).toEqual([true, 'a'])
  expect(configOf(given(['--enable-pprof', 'false'])).enablePprof).toBe(false)
  expect(errorOf(given(['--enable-pprof', 'yes']))).toBe('"yes" is not a valid flag')
})

test('a port in use is reported with the process that holds it', async () => {
  // The lookup reuses this descriptor for its listing, which then has a closed one before the socket.
  const earlier = openSync(process.execPath, 'r')
  const server = createServer()
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  closeSync(earlier)
  const { port } = server.address() as AddressInfo
  const error = `listen tcp 127.0.0.1:${port}: bind: address already in use`
  const last = startFailureNotices(error).at(-1)
  expect(last).toMatchObject({ message: 'discovery failed', fields: { error } })
  const who = process.platform === 'linux' ? `(process ${process.pid})` : 'another process'
  expect(last?.fields.hint).toMatch(new RegExp(`^127.0.0.1:${port} is in use by `))
  expect(last?.fields.hint).toContain(who)
  server.close()
})
