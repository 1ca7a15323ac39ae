// Goal: `ETCDCTL_API=2 etcdctl` has etcd's output and exit codes. Method: sessions on an in-process
// member; interop tests verify the expected texts against etcdctl 3.4.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { runV2 } from '../../../../src/cmd/etcdctl/v2/run.js'
import { REFUSING_ADDRESS, REFUSING_URL } from '../../../client/refusing-url.js'
import { startMember, type TestMember } from '../../../client/test-member.js'
import { RecordedConsole } from '../recorded-console.js'

let member: TestMember
beforeAll(async () => {
  member = await startMember({ enableV2: true })
})
afterAll(() => member.stop())

const run = async (
  line: string,
  { input = '', endpoint = member.url } = {},
): Promise<readonly [code: number, stdout: string, stderr: string]> => {
  const console = new RecordedConsole(input)
  const words = line.match(/'[^']*'|\S+/g)?.map((word) => word.replaceAll("'", '')) ?? []
  const code = await runV2(words, { ETCDCTL_ENDPOINTS: endpoint }, console)
  return [code, console.stdout, console.stderr]
}

type Outcome = readonly [line: string, code: number, stdout: unknown, stderr?: unknown]

async function expectSession(session: readonly Outcome[]): Promise<void> {
  for (const [line, code, stdout, stderr = ''] of session)
    expect([line, ...(await run(line))]).toEqual([line, code, stdout, stderr])
}

const matching = (pattern: RegExp): unknown => expect.stringMatching(pattern)

test("key and directory commands print etcdctl's output", async () => {
  await expectSession([
    ['set /a 1', 0, '1\n'],
    ['set /a 2 --swap-with-value 1', 0, '2\n'],
    [
      'set /a 3 --swap-with-value 1',
      4,
      '',
      matching(/^Error: {2}101: Compare failed \(\[1 != 2\]\)/),
    ],
    [
      '-o extended get /a',
      0,
      matching(/^Key: \/a\nCreated-Index: \d+\n.*TTL: 0\nIndex: \d+\n\n2\n$/s),
    ],
    [
      '-o json get /a',
      0,
      matching(/^\{"action":"get","node":\{"key":"\/a","value":"2","nodes":null,/),
    ],
    ['-o bogus get /a', 0, '', 'Unsupported output format: bogus\n'],
    ['get /none', 4, '', matching(/^Error: {2}100: Key not found \(\/none\) \[\d+\]\n$/)],
    ['get', 1, '', 'Error:  key required\n'],
    ['mk /a 1', 4, '', matching(/105: Key already exists/)],
    ['mkdir /d --ttl 100', 0, ''],
    ['mk --in-order /d x', 0, 'x\n'],
    ['get /d', 1, '', '/d: is a directory\n'],
    ['ls --sort -p /', 0, '/a\n/d/\n'],
    ['rmdir /d', 4, '', matching(/108: Directory not empty/)],
    ['rm --recursive /d', 0, ''],
    ['rm /a', 0, 'PrevNode.Value: 2\n'],
    ['ls', 0, ''],
  ])
  expect(await run('set /stdin', { input: 'typed' })).toEqual([0, 'typed', ''].with(1, 'typed\n'))
})

test('watch prints the next event, or the events after an index', async () => {
  const next = run('watch --recursive /w')
  const code = await vi.waitFor(
    async () => {
      await run('set /w/x 1')
      return Promise.race([next, Promise.reject(new Error('no event yet'))])
    },
    { timeout: 10_000 },
  )
  expect(code).toEqual([0, '[set] /w/x\n1\n', ''])
  const [, extended] = await run('-o extended get /w/x')
  const index = /Modified-Index: (\d+)/.exec(extended)?.[1]
  expect(await run(`watch /w/x --after-index ${Number(index) - 1}`)).toEqual([0, '1\n', ''])
})

test("role and user commands print etcdctl's output and errors", async () => {
  await expectSession([
    ['role add r', 0, 'Role r created\n'],
    ['role add r', 1, '', 'Role r already exists\n'],
    ['role grant r --path /x --rw', 0, 'Role r updated\n'],
    ['role grant r --path x//y --read', 1, '', 'Not canonical path; please use `--path=/x/y`\n'],
    ['role grant r --path /x', 1, '', matching(/^Please specify exactly one of --read/)],
    ['role get r', 0, 'Role: r\nKV Read:\n\t/x\nKV Write:\n\t/x\n'],
    ['role list', 0, 'r\nroot\n'],
    ['role remove r', 0, 'Role r removed\n'],
    ['user list', 0, ''],
    ['user get ann', 1, '', 'auth: User ann does not exist.\n'],
    ['user grant ann', 1, '', 'No roles specified; please use `--roles`\n'],
    ['user get', 1, '', 'Please provide a username\n'],
    ['auth enable', 1, '', matching(/No root user/)],
  ])
})

test("member and health commands print etcdctl's output and errors", async () => {
  const [, list] = await run('member list')
  const id = list.split(':')[0]
  expect(list).toMatch(/^[0-9a-f]+: name=m0 peerURLs=http\S+ clientURLs=http\S+ isLeader=true\n$/)
  await expectSession([
    [
      'cluster-health',
      0,
      `member ${id} is healthy: got healthy result from ${member.url}\ncluster is healthy\n`,
    ],
    ['member remove abc', 1, '', "Couldn't find a member in the cluster with an ID of abc.\n"],
    ['member add x nonsense', 1, '', matching(/nonsense/)],
    ['member update', 1, '', matching(/^Provide an ID and a list/)],
  ])
})

test("an unreachable cluster and one without TLS give etcdctl's errors", async () => {
  const refused = `error #0: dial tcp ${REFUSING_ADDRESS}: connect: connection refused\n`
  const misconfigured = 'Error:  client: etcd cluster is unavailable or misconfigured; '
  const [code, stdout, stderr] = await run('get /a', { endpoint: REFUSING_URL })
  expect([code, stdout, stderr]).toEqual([2, '', `${misconfigured}${refused}\n${refused}\n`])
  const [, , noTls] = await run('--no-sync get /a', {
    endpoint: member.url.replace('http', 'https'),
  })
  expect(noTls).toContain('error #0: tls: first record does not look like a TLS handshake\n')
  expect(noTls).toContain('The endpoint does not use TLS: use http://.\n')
})

test('--debug prints each request as a curl command', async () => {
  const [, , stderr] = await run("--debug --no-sync set '/two words' v")
  expect(stderr).toContain(
    `cURL Command: curl -X PUT ${member.url}/v2/keys/two%20words -d "value=v"\n`,
  )
})

test('--debug prints no password', async () => {
  const [, , stderr] = await run(`--debug --no-sync user add 'shown:a"hunter2'`)
  await run('user remove shown')
  expect(stderr).toContain('***')
  expect(stderr).not.toContain('hunter2')
})

test('import fails for an unreadable snapshot file', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'import-'))
  try {
    const missing = join(directory, 'none')
    const [code, , stderr] = await run(`import --snap ${missing}`)
    expect([code, stderr]).toEqual([1, matching(/^cannot read snapshot file /)])
  } finally {
    rmSync(directory, { recursive: true })
  }
})
