// Goal: each command prints the same as etcdctl 3.7, in every format. Method: a session on an
// in-process member, with ids, sizes, indexes and times masked. An interop test verifies the
// expected texts against etcdctl itself.
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CommandFailure } from '../../../src/cli/command-failure.js'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { IS_WINDOWS } from '../../../src/platform/operating-system.js'
import { startMember, type TestMember } from '../../client/test-member.js'
import { freePort } from '../../suites/interop/support/ports.js'
import { RecordedConsole } from './recorded-console.js'

let member: TestMember
let directory: string
beforeAll(async () => {
  member = await startMember()
  directory = mkdtempSync(join(tmpdir(), 'etcdctl-'))
})
afterAll(async () => {
  await member.stop()
  rmSync(directory, { recursive: true })
})

const MASKS: readonly (readonly [RegExp, string])[] = [
  [/^\{"level":.*\n/gm, ''],
  [/http:\/\/127\.0\.0\.1:\d+/g, '<url>'],
  [/\b[0-9a-f]{12,16}\b|\b\d{17,20}\b/g, '<id>'],
  [/\b3\.\d+\.\d+\b/g, '<version>'],
  [/\b\d+(?:\.\d+)? [kMG]?B\b/g, '<size>'],
  [/("(?:db\w+|DB\w+)" ?: ?)\d+/g, '$1<size>'],
  [/("(?:raft\w*Index|Raft\w*Index)" ?: ?)\d+/g, '$1<index>'],
  [/\b\d+%/g, '<percent>'],
  [/\b\d+(?:\.\d+)?(?:µs|ms|s)\b/g, '<took>'],
  [/("hash": ?|"Hash" : |<url>, )\d+/g, '$1<hash>'],
]

async function ctl(line: string, stdin = '') {
  const console = new RecordedConsole(stdin)
  const environment = { ETCDCTL_ENDPOINTS: member.url }
  const words = line.split(' ').map((word) => word.replace('DIRECTORY', directory))
  const code = await runEtcdctl(words, { console, environment })
  const [stdout, stderr] = [console.stdout, console.stderr].map((text) =>
    MASKS.reduce((rest, [pattern, mask]) => rest.replace(pattern, mask), text),
  )
  return { stdout, stderr, code }
}

const HEADER = '"header":{"cluster_id":<id>,"member_id":<id>,"revision":1,"raft_term":2}'
const LINES = '"ClusterID" : <id>\n"MemberID" : <id>\n'

const printed: readonly (readonly [line: string, stdout: string, stdin?: string])[] = [
  ['endpoint health', '<url> is healthy: successfully committed proposal: took = <took>\n'],
  ['endpoint health -w json', '[{"endpoint":"<url>","health":true,"took":"<took>"}]\n'],
  ['endpoint hashkv', '<url>, <hash>, 1\n'],
  [
    'endpoint hashkv -w json',
    `[{"Endpoint":"<url>","HashKV":{${HEADER},"hash":<hash>,"compact_revision":-1,"hash_revision":1}}]\n`,
  ],
  ['member list', '<id>, started, m0, <url>, <url>, false\n'],
  [
    'member list --hex -w json',
    '{"header":{"cluster_id":"<id>","member_id":"<id>","raft_term":2},' +
      '"members":[{"ID":"<id>","name":"m0","peerURLs":["<url>"],"clientURLs":["<url>"]}]}\n',
  ],
  [
    'member list -w fields',
    `${LINES}"RaftTerm" : 2\n"ID" : <id>\n"Name" : "m0"\n"PeerURL" : "<url>"\n` +
      '"ClientURL" : "<url>"\n"IsLearner" : false\n\n',
  ],
  ['alarm disarm', ''],
  ['defrag', 'Finished defragmenting etcd member[<url>]. took <took>\n'],
  ['user add ann --no-password', 'User ann created\n'],
  ['user add bob --no-password', 'User bob created\n'],
  ['user list', 'ann\nbob\n'],
  ['role add r', 'Role r created\n'],
  ['role grant-permission r readwrite k --prefix', 'Role r updated\n'],
  ['role get r', 'Role r\nKV Read:\n\t[k, l) (prefix k)\nKV Write:\n\t[k, l) (prefix k)\n'],
  ['role list', 'r\n'],
  ['user grant-role ann r', 'Role r is granted to user ann\n'],
  ['user get ann', 'User: ann\nRoles: r\n'],
  ['user revoke-role ann r', 'Role r is revoked from user ann\n'],
  ['role revoke-permission r k --prefix', 'Permission of range [k, l) is revoked from role r\n'],
  ['role delete r', 'Role r deleted\n'],
  ['user delete ann', 'User ann deleted\n'],
  [IS_WINDOWS ? 'lock l cmd /c exit' : 'lock l true', ''],
  ['put k1 1', 'OK\n'],
  ['put k2 2', 'OK\n'],
  ['get k --prefix --min-mod-rev 5 --keys-only', 'k2\n\n'],
  ['completion fish', expect.stringContaining('complete -c etcdctl')],
  ['options', expect.stringContaining('\n  -w, --write-out string ')],
  ['help', expect.stringMatching(/\nKey-value commands\n {2}compaction {2}Compacts /)],
]

test("every command of a session prints etcdctl's output", async () => {
  for (const [line, stdout, stdin] of printed) {
    expect({ line, ...(await ctl(line, stdin)) }).toEqual({ line, stdout, stderr: '', code: 0 })
  }
})

test('the status of a member has its storage version, quota and downgrade', async () => {
  expect((await ctl('endpoint status')).stdout).toMatch(
    /^<url>, <id>, <version>, (<version>)?, <size>, <size>, <percent>, <size>, true, false, 2, \d+, \d+, , , false\n$/,
  )
  const table = await ctl('endpoint status -w table')
  expect(table.stdout).toMatch(/│ STORAGE VERSION │ .* │ DOWNGRADE TARGET VERSION │/)
  expect((await ctl('endpoint status -w fields')).stdout).toMatch(
    /"StorageVersion" : ".*"\n[\s\S]*"DowngradeEnabled" : false\n\n$/,
  )
})

test('del with two keys warns that it deletes a range', async () => {
  const { stdout, stderr } = await ctl('del k1 k3')
  expect(stdout).toBe('2\n')
  expect(stderr).toMatch(/^Warning: Keys between "k1" and "k3" will be deleted\. Please interrupt /)
})

test('snapshot save creates the final file only when it is complete', async () => {
  const { stdout, code } = await ctl('snapshot save DIRECTORY/saved.db')
  expect([code, readdirSync(directory)]).toEqual([0, ['saved.db']])
  expect(stdout).toMatch(/^Snapshot saved at .*\/saved\.db\nServer version <version>\n$/)
  const missing = await ctl('snapshot save DIRECTORY/no/saved.db')
  expect([missing.code, existsSync(join(directory, 'no'))]).toEqual([5, false])
  expect(missing.stderr).toMatch(/^Error: could not open .* \(open .*: no such file or directory\)/)
})

test('commands that moved to etcdutl still work, with a notice', async () => {
  const status = await ctl('snapshot status DIRECTORY/saved.db')
  expect(status).toMatchObject({
    stderr: expect.stringMatching(/^Deprecated: Use `etcdutl/),
    code: 0,
  })
  const restored = await ctl('snapshot restore DIRECTORY/saved.db --data-dir DIRECTORY/restored')
  expect([restored.code, existsSync(join(directory, 'restored', 'member'))]).toEqual([0, true])
  expect(await ctl('defrag --data-dir DIRECTORY/restored')).toMatchObject({ code: 0 })
})

test('make-mirror copies existing keys and later changes under the new prefix', async () => {
  const other = await startMember()
  const console = new RecordedConsole()
  let stop: (why: unknown) => void = () => undefined
  const interrupted = new Promise<never>((_, reject) => {
    stop = reject
  })
  const words = ['make-mirror', other.url, '--prefix', 'm/', '--dest-prefix', 'copy/']
  await ctl('put m/1 one')
  const environment = { ETCDCTL_ENDPOINTS: member.url }
  const mirror = runEtcdctl(words, { console, environment, interrupted })
  const copied = async (key: string): Promise<string> => {
    const found = new RecordedConsole()
    const at = { ETCDCTL_ENDPOINTS: other.url }
    await runEtcdctl(['get', key, '--print-value-only'], { console: found, environment: at })
    return found.stdout
  }
  await expect.poll(() => copied('copy/1'), { timeout: 10_000 }).toBe('one\n')
  await ctl('put m/2 two')
  await expect.poll(() => copied('copy/2'), { timeout: 10_000 }).toBe('two\n')
  stop(new CommandFailure('', 1))
  expect(await mirror).toBe(1)
  await other.stop()
})

test('make-mirror fails when the source cancels its watch', async () => {
  const source = await startMember({ bcryptCost: 4 })
  const run = async (line: string) => {
    const console = new RecordedConsole()
    const environment = {
      ETCDCTL_ENDPOINTS: source.url,
      ETCDCTL_COMMAND_TIMEOUT: '60s',
      ETCDCTL_DIAL_TIMEOUT: '60s',
    }
    return [await runEtcdctl(line.split(' '), { console, environment }), console.stderr]
  }
  for (const line of ['user add root:a', 'user add ann:b', 'auth enable'])
    expect(await run(line), line).toEqual([0, expect.any(String)])
  const outcome = await run(`--user ann:b make-mirror --rev 1 ${member.url}`)
  await source.stop()
  expect(outcome).toEqual([1, expect.stringContaining('Error: etcdserver: permission denied')])
})

test('lease keep-alive fails when no member renews the lease', async () => {
  const console = new RecordedConsole()
  const environment = { ETCDCTL_ENDPOINTS: `127.0.0.1:${await freePort()}` }
  const words = ['lease', 'keep-alive', '1', '--dial-timeout=1ms']
  expect(await runEtcdctl(words, { console, environment })).toBe(2)
  expect(console.stderr).toContain('could not be renewed in time')
})
