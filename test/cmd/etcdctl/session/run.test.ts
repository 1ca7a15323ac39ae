// Goal: each command prints the same bytes as etcd's. Method: a session on an in-process member; an
// interop test verifies the expected texts against etcdctl 3.5.

import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { bytesFromText } from '../../../../src/base/bytes/byte-text.js'
import { PROJECT_VERSION } from '../../../../src/base/version.js'
import { roleOutput } from '../../../../src/cmd/etcdctl/output/role.js'
import { runEtcdctl } from '../../../../src/cmd/etcdctl/program.js'
import { AuthRoleGetResponse } from '../../../../src/wire/rpc.js'
import { REFUSING_URL } from '../../../client/refusing-url.js'
import { startMember, type TestMember } from '../../../client/test-member.js'
import { unixTest } from '../../../support/systems.js'
import { RecordedConsole } from '../recorded-console.js'

let member: TestMember
beforeAll(async () => {
  member = await startMember()
})
afterAll(() => member.stop())

interface Output {
  readonly stdout: string
  readonly stderr: string
  readonly code: number
}

async function ctl(words: readonly string[], stdin = '', variables = {}): Promise<Output> {
  const console = new RecordedConsole(stdin)
  const environment = { ETCDCTL_ENDPOINTS: member.url, ...variables }
  const code = await runEtcdctl(words, { console, environment })
  // The client's log lines about failed attempts contain timestamps.
  const stderr = console.stderr.replace(/^\{"level":"warn".*\n/gm, '')
  return { stdout: console.stdout, stderr, code }
}

/** Arguments, expected output, and standard input. */
const session: readonly (readonly [words: string, stdout: string, stdin?: string])[] = [
  ['put a 1', 'OK\n'],
  ['put a 2 --prev-kv', 'OK\na\n1\n'],
  ['put b', 'OK\n', 'two\nlines'],
  ['get a', 'a\n2\n'],
  ['get b --print-value-only', 'two\nlines\n'],
  ['get a --hex', '\\x61\n\\x32\n'],
  ['get --keys-only --from-key a', 'a\n\nb\n\n'],
  ['get nothing', ''],
  ['shell', 'a\n2\nb\n\n', 'get a\nget b --keys-only'],
  ['txn', 'SUCCESS\n\nOK\n\na\n2\n', 'mod("a") > "0"\nval("a") = "2"\n\nput c 3\nget a\n\n\n'],
  ['txn', 'FAILURE\n\n1\n', 'ver("c") = "9"\n\n\ndel c\n\n'],
  ['del a b --range --prev-kv', '1\na\n2\n'],
  ['compaction 3', 'compacted revision 3\n'],
  ['lease list', 'found 0 leases\n'],
  ['alarm list', ''],
]

test("every command of a session prints etcdctl's output", async () => {
  for (const [words, stdout, stdin] of session) {
    const said = await ctl(words.split(' '), stdin)
    expect({ words, ...said }).toEqual({ words, stdout, stderr: '', code: 0 })
  }
})

test("member add prints the new member's settings, although the addition loses the quorum", async () => {
  const alone = await startMember()
  const words = ['member', 'add', 'm1', '--peer-urls=http://127.0.0.1:1']
  const { stdout, stderr, code } = await ctl(words, '', { ETCDCTL_ENDPOINTS: alone.url })
  await alone.stop()
  expect([stderr, code]).toEqual(['', 0])
  expect(stdout).toMatch(/^ETCD_INITIAL_CLUSTER="(m0=http:.*,m1=http:.*|m1=http:.*,m0=http:.*)"$/m)
})

test('the shell rejects a line with an unterminated quote', async () => {
  const { stdout, stderr, code } = await ctl(['shell'], 'del "a b\n')
  expect([stdout, code]).toEqual(['', 128])
  expect(stderr).toBe('Error: unterminated quote or unknown escape sequence\n')
})

test.each([
  ['get', 128, 'get command needs one argument as key and an optional argument as range_end'],
  ['get a --sort-by x', 4, 'bad sort target x'],
  ['get a -w xml', 4, 'unsupported output format'],
  ['get a -w table', 4, 'table not supported as output format'],
  [
    'put a b --lease zz',
    128,
    'bad lease ID (strconv.ParseInt: parsing "zz": invalid syntax), expecting ID in Hex',
  ],
  ['get a --rev 99999', 1, 'etcdserver: mvcc: required revision is a future revision'],
  ['compaction 9223372036854775807', 1, 'etcdserver: mvcc: required revision is a future revision'],
  ['lease revoke 1', 1, 'failed to revoke lease (etcdserver: requested lease not found)'],
  ['lease keep-alive 1 --once', 2, 'etcdserver: requested lease not found'],
  ['member add x http://h:1', 128, 'too many arguments, did you mean --peer-urls=http://h:1'],
  ['watch', 128, 'bad number of arguments'],
])('%s exits with code %d and a reason', async (words, code, message) => {
  expect(await ctl(words.split(' '))).toEqual({ stdout: '', stderr: `Error: ${message}\n`, code })
})

test('txn explains a missing empty line without a terminal too', async () => {
  const { stderr, code } = await ctl(['txn'], '\nput a 1\n\nget a\n')
  expect([stderr, code]).toEqual([expect.stringMatching(/^Error: EOF\n.* an empty line/), 3])
})

test('txn sends nothing if text follows its third block', async () => {
  const spaced = await ctl(['txn'], 'val("owner") = "me"\n\n\nput guarded 1\n\n\nget owner\n\n\n')
  expect(spaced).toMatchObject({ code: 3, stderr: expect.stringContaining('its third block') })
  expect((await ctl(['get', 'guarded'])).stdout).toBe('')
  expect((await ctl(['txn'], '\r\nget guarded\r\n\r\n\r\n \r\n\r\n')).code).toBe(0)
})

test('user add rejects an empty password after the colon', async () => {
  const { stderr, code } = await ctl(['user', 'add', 'root:'])
  expect([stderr, code]).toEqual([expect.stringContaining('Error: empty password'), 128])
})

test('no command prints a password', async () => {
  for (const [words, variables] of [
    ['get a', { ETCDCTL_USERNAME: 'root:hunter2' }],
    ['get a --debug --user root:hunter2', {}],
    ['get a --debug --user root', { ETCDCTL_PASSWORD: 'hunter2' }],
    ['get a --debug --auth-jwt-token hunter2', {}],
    ['get a -uroot:hunter2', {}],
    ['get a -password=hunter2', {}],
  ] as const) {
    const console = new RecordedConsole()
    const environment = { ETCDCTL_ENDPOINTS: member.url, ...variables }
    await runEtcdctl(words.split(' '), { console, environment })
    expect(console.stderr, words).toMatch(/\*\*\*|ETCDCTL_USERNAME/)
    expect(console.stdout + console.stderr, words).not.toContain('hunter2')
  }
})

test('make-mirror --rev 1 starts with a full copy, also after a compaction', async () => {
  const source = await startMember()
  const variables = { ETCDCTL_ENDPOINTS: source.url }
  for (const words of ['put first old', 'put first new', 'compaction 3'])
    await ctl(words.split(' '), '', variables)
  // The copy fails for the size of its key. A watch would fail as compacted.
  const words = ['make-mirror', '--rev=1', '--prefix=f', `--dest-prefix=${'t'.repeat(1_600_000)}`]
  const { stderr } = await ctl([...words, source.url], '', variables)
  await source.stop()
  expect(stderr).toMatch(/^Error: etcdserver: request is too large$/m)
})

test('make-mirror fails if it cannot log in to the destination within the dial timeout', async () => {
  const words = ['make-mirror', '--prefix=absent', '--dest-user=a:b', '--dial-timeout=50ms']
  const { stderr, code } = await ctl([...words, '--command-timeout=1h', REFUSING_URL])
  expect([stderr, code]).toEqual([expect.stringMatching(/^Error: context deadline exceeded$/m), 2])
})

test.each([
  ['mod("a") > "x"', 'invalid txn compare request: mod("a") > "x"'],
  ['mod("a") >', 'malformed comparison: mod("a") >; got mod("a") > ""'],
  ['mod', 'malformed comparison: mod'],
  ['foo("a") = "1"', 'malformed comparison: foo("a") = "1" (unknown target foo)'],
])('the condition %s is rejected', async (line, message) => {
  const { stderr, code } = await ctl(['txn'], `${line}\n\n\n\n`)
  expect([stderr, code]).toEqual([`Error: ${message}\n`, 3])
})

test('flags can be set by variables, and by both if the values agree', async () => {
  const json = await ctl(['get', 'nothing'], '', { ETCDCTL_WRITE_OUT: 'json' })
  expect(json.stdout).toMatch(/^\{"header":\{"cluster_id":\d+,"member_id":\d+,.*\}\}\n$/)
  for (const endpoints of [member.url, `"${member.url}",`]) {
    const variables = { ETCDCTL_ENDPOINTS: endpoints }
    const both = await ctl(['get', 'nothing', '--endpoints', endpoints], '', variables)
    expect(both).toEqual({ stdout: '', stderr: '', code: 0 })
  }
  const other = await ctl(['get', 'a', '--endpoints', '127.0.0.1:1'])
  expect(other).toMatchObject({ stdout: '', code: 1 })
  expect(other.stderr).toContain('conflicting environment variable is shadowed')
})

test.each([
  (url: string) => `${url} ${url}`,
  (url: string) => `${url};${url};`,
  (url: string) => `[${url} ${url}]`,
  (url: string) => `"${url}", "${url}"`,
  (url: string) => url.replace('http:', 'HTTP:'),
])('endpoints are parsed from any list format: %s', async (list) => {
  const said = await ctl(['get', 'nothing'], '', { ETCDCTL_ENDPOINTS: list(member.url) })
  expect(said).toEqual({ stdout: '', stderr: '', code: 0 })
})

test.each([
  ['get a --ca-file=x', /unknown flag: --ca-file\n.* equivalent is --cacert\./],
  ['get a -o json', /unknown shorthand flag: 'o' in -o\n.* equivalent is -w\./],
  ['get a -endpoints x', /in -endpoints\n.* two dashes: --endpoints\n/],
  ['get a -ca-file x', /in -ca-file\n.* equivalent is --cacert\./],
  ['get a --command-timeout 5', /missing unit in duration "5"\nAdd a unit, as in 5s/],
  [
    'set a b',
    /^Error: unknown command "set" for "etcdctl"[\s\S]*; with ETCDCTL_API=3 it is put\.\n$/,
  ],
])('%s: the error suggests what to type', async (line, said) => {
  const { stderr, code } = await ctl(line.split(' '))
  expect(stderr).toMatch(said)
  expect(code).toBe(1)
})

test.each([
  '--version',
  '-v',
  '-version',
])('%s prints the version and the release', async (word) => {
  const version = await ctl(['version'])
  const stdout = `${version.stdout}Release: ${PROJECT_VERSION}\n`
  expect(await ctl([word])).toEqual({ ...version, stdout })
})

test("a rejected login fails each command with etcd's exit code and the server's message", async () => {
  const alone = await startMember({ enableV2: false })
  const variables = { ETCDCTL_ENDPOINTS: alone.url }
  for (const words of ['user add root --no-password', 'auth enable']) {
    expect(await ctl(words.split(' '), '', variables)).toMatchObject({ stderr: '', code: 0 })
  }
  const wrong =
    'rpc error: code = Unknown desc = ' +
    'auth: authentication failed, password was given for no password user'
  const said: unknown[] = []
  const otherCodes: Readonly<Record<string, number>> = {
    'defrag --cluster': 1,
    'endpoint hashkv --cluster': 1,
    'endpoint health --cluster': 1,
    'endpoint status --cluster': 1,
    'snapshot save .tmp/never.db': 5,
  }
  const commands = [
    ...Object.keys(otherCodes),
    ...['get a', 'put a b', 'defrag', 'endpoint status', 'endpoint hashkv', 'watch a'],
    ...['lease keep-alive 1', 'lease list', 'move-leader 1', 'watch -i'],
    ...['elect a b', 'lock a', 'member list', 'make-mirror 127.0.0.1:1', 'txn', 'check perf'],
  ]
  for (const words of commands) {
    const stdin = words === 'txn' ? '\n\n\n' : ''
    const output = await ctl(['--user', 'root:wrong', ...words.split(' ')], stdin, variables)
    // A snapshot logs its steps.
    const stderr = output.stderr.replace(/^\{"level":"info".*\n/gm, '')
    said.push({ words, ...output, stderr })
  }
  const expected = { stdout: '', stderr: `Error: ${wrong}\n` }
  expect(said).toEqual(
    commands.map((words) => ({ words, ...expected, code: otherCodes[words] ?? 2 })),
  )
  // The source has no key to copy.
  const mirror = ['make-mirror', '--prefix=absent', '--dest-user=root:wrong', alone.url]
  expect(await ctl(mirror)).toEqual({ ...expected, code: 2 })
  const health = await ctl(['--user=root:wrong', 'endpoint', 'health', '-w=json'], '', variables)
  expect([health.code, JSON.parse(health.stdout)]).toMatchObject([1, [{ took: '', error: wrong }]])
  await alone.stop()
})

test('binary keys and values round-trip', async () => {
  const odd = 'a\udcff\u0000世'
  await ctl(['put', odd, odd])
  expect((await ctl(['get', odd])).stdout).toBe(`${odd}\n${odd}\n`)
  const { stdout } = await ctl(['get', odd, '-w', 'fields'])
  expect(stdout).toContain('"Key" : "a\\xff\\x00世"\n')
})

unixTest('watch prints the events from its revision, and runs a command for them', async () => {
  await ctl(['put', 'w', '1'])
  await ctl(['del', 'w'])
  const { stdout, stderr, code } = await ctl(['watch', 'w', '--rev', '4', '--', 'false'])
  expect(stdout).toBe('PUT\nw\n1\nDELETE\nw\n\n')
  expect([stderr, code]).toEqual(['command ["false"] error (exit status 1)\n', 1])
})

test('get --stream prints the same as a plain get', async () => {
  await ctl(['put', 's1', 'x'])
  for (const words of [
    'get s1',
    'get s --prefix',
    'get s --prefix -w fields',
    'get s --rev 99999',
  ]) {
    expect(await ctl([...words.split(' '), '--stream'])).toEqual(await ctl(words.split(' ')))
  }
})

test('watch --timestamps prints the arrival time of events', async () => {
  await ctl(['put', 'at', '1'])
  const words = ['watch', 'at', '--timestamps', '--rev', '4']
  const { stdout } = await ctl([...words, '--', 'false'])
  expect(stdout).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]+Z PUT\nat\n1\n$/)
  expect(await ctl([...words, '-w', 'json'])).toMatchObject({
    stderr: 'Error: --timestamps is only for `--write-out=simple`\n',
    code: 128,
  })
})

test('role permissions are printed with their prefix', () => {
  const perm = [
    { permType: 'READWRITE', key: bytesFromText('k'), rangeEnd: bytesFromText('l') },
    { permType: 'READ', key: bytesFromText('a'), rangeEnd: bytesFromText('\0') },
    { permType: 'WRITE', key: bytesFromText('one'), rangeEnd: new Uint8Array(0) },
  ] as const
  const answer = roleOutput('r', AuthRoleGetResponse.create({ perm }))
  expect(answer.simple()).toBe(
    'Role r\nKV Read:\n\t[k, l) (prefix k)\n\t[a, <open ended>\nKV Write:\n\t[k, l) (prefix k)\n\tone\n',
  )
})

test.each([
  ['plaintext to a TLS port', 'http', 'https', (socket: Socket) => socket.end()],
  ['TLS to a plaintext port', 'https', 'http', (socket: Socket) => socket.end('HTTP/1.1 ')],
])('the error suggests the right scheme for %s', async (_, given, right, answer) => {
  const server = createServer((socket) => {
    socket.on('error', () => undefined).once('data', () => answer(socket))
  })
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  const place = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const words = ['get', 'a', '--command-timeout', '1500ms']
  const { stderr } = await ctl(words, '', { ETCDCTL_ENDPOINTS: `${given}://${place}` })
  expect(stderr).toMatch(/^Error: context deadline exceeded\n/)
  expect(stderr).toContain(`use ${right}: --endpoints=${right}://${place}`)
  server.close()
})

test('hints are shown on a terminal, but not to a script', async () => {
  const ask = async (words: string, isTerminal: boolean, variables = {}) => {
    const console = new RecordedConsole('', isTerminal)
    const environment = { ETCDCTL_ENDPOINTS: member.url, NO_COLOR: '1', ...variables }
    await runEtcdctl(words.split(' '), { console, environment })
    return console
  }
  expect(await ask('get a --prefx', true)).toMatchObject({
    stdout: '',
    stderr:
      "Error: unknown flag: --prefx\nDid you mean --prefix?\nRun 'etcdctl get --help' for usage.\n",
  })
  expect((await ask('get a --prefx', false)).stderr).toMatch(
    /^Error: unknown flag: --prefx\nUsage:\n {2}etcdctl get /,
  )
  expect((await ask('txn', true)).stderr).toMatch(/^Error: EOF\n.* with an empty line/)
  const late = await ask('get a --rev 99999', true, { NO_COLOR: '' })
  expect(late.stderr).toBe(
    '\x1b[31mError:\x1b[0m etcdserver: mvcc: required revision is a future revision\n' +
      '\x1b[2m`etcdctl endpoint status -w json` shows the current revision.\x1b[0m\n',
  )
  const nowhere = 'http://127.0.0.1:1'
  const gone = await ask('endpoint status --command-timeout=300ms', true, {
    ETCDCTL_ENDPOINTS: `${nowhere},${member.url}`,
  })
  expect(gone.stderr).toBe(
    `Failed to get the status of endpoint ${nowhere} (context deadline exceeded)\n` +
      `No member listens at ${nowhere} (connection refused). ` +
      'Start one with `etcd`, or select another with --endpoints.\n',
  )
})

test('snapshot save does not remove a directory that has the name of its .part file', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'etcdctl-'))
  const path = join(directory, 'backup.db')
  mkdirSync(`${path}.part/mine`, { recursive: true })
  const { code, stderr } = await ctl(['snapshot', 'save', path])
  expect([code, stderr]).toEqual([5, expect.stringContaining('is a directory')])
  expect(existsSync(`${path}.part/mine`)).toBe(true)
  rmSync(directory, { recursive: true })
})

test('a large result is written in chunks', async () => {
  const value = 'v'.repeat(50_000)
  for (const key of ['p1', 'p2', 'p3', 'p4', 'p5']) await ctl(['put', key, value])
  const parts: number[] = []
  const console = new RecordedConsole()
  const whole = console.out.bind(console)
  console.out = (text) => {
    parts.push(text.length)
    whole(text)
  }
  const environment = { ETCDCTL_ENDPOINTS: member.url }
  await runEtcdctl(['get', 'p', '--prefix', '--print-value-only'], { console, environment })
  expect(console.stdout).toBe(`${value}\n`.repeat(5))
  expect(parts).toEqual(Array(5).fill(50_001))
})

test('snapshot save keeps no file that differs from its checksum', async () => {
  await ctl(['put', 'corrupted-in-transit', ''])
  const relay = createServer((client) => {
    const upstream = connect(Number(new URL(member.url).port), '127.0.0.1')
    for (const socket of [client, upstream]) socket.on('error', () => undefined)
    client.pipe(upstream).on('data', (bytes: Buffer) => {
      client.write(bytes.toString('latin1').replaceAll('in-transit', 'IN-TRANSIT'), 'latin1')
    })
    client.on('close', () => upstream.destroy())
  })
  await new Promise<void>((resolve) => relay.listen(0, '127.0.0.1', resolve))
  const directory = mkdtempSync(join(tmpdir(), 'etcdctl-'))
  const { code, stderr } = await ctl(['snapshot', 'save', join(directory, 'backup.db')], '', {
    ETCDCTL_ENDPOINTS: `127.0.0.1:${(relay.address() as AddressInfo).port}`,
  })
  relay.close()
  expect([code, readdirSync(directory)]).toEqual([5, []])
  expect(stderr).toContain('does not match its sha256 checksum')
  rmSync(directory, { recursive: true })
})
