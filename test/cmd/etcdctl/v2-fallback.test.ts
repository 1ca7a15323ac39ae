// Goal: v2-only commands from old documentation work without ETCDCTL_API=2. Method: run such
// command lines on an in-process member, with flags and variables of either API.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { CommandFailure } from '../../../src/cli/command-failure.js'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { runOnlyV2 } from '../../../src/cmd/etcdctl/v2-fallback.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { startMember, type TestMember } from '../../client/test-member.js'
import { RecordedConsole } from './recorded-console.js'

let member: TestMember
beforeAll(async () => {
  member = await startMember()
})
afterAll(() => member.stop())

interface Output {
  readonly stdout: string
  readonly stderr: string
  readonly code: number | undefined
}

async function v2(line: string, variables = {}, isTerminal = false): Promise<Output> {
  const console = new RecordedConsole('', isTerminal)
  const environment = { ETCDCTL_ENDPOINTS: member.url, ...variables }
  const code = await runOnlyV2(line.split(' '), environment, console)
  return { stdout: console.stdout, stderr: console.stderr, code }
}

test('v2 command lines from old documentation work', async () => {
  const bare = member.url.replace('http://', '')
  for (const [line, stdout] of [
    ['set /a 1', '1\n'],
    [`--endpoints ${bare}, set /a 2`, '2\n'],
    [`-C ${member.url} ls /`, '/a\n'],
    [`--no-sync ls / --endpoints=${member.url}`, '/a\n'],
    ['-w json ls /nothing --recursive', ''],
    ['mk /b/c 3', '3\n'],
    ['update /b/c 4', '4\n'],
    ['--user root:pw --command-timeout 3s ls / --recursive', '/a\n/b\n/b/c\n'],
    ['mkdir /d', ''],
    ['rmdir /d', ''],
    ['rm /a', 'PrevNode.Value: 2\n'],
    ['help ls', expect.stringContaining('etcdctl ls - retrieve a directory')],
    ['ls --help', expect.stringContaining('etcdctl ls - retrieve a directory')],
    ['cluster-health', expect.stringContaining('cluster is healthy\n')],
  ] as const) {
    expect({ line, ...(await v2(line)) }).toMatchObject({ line, stdout })
  }
})

test.each([
  'get /a',
  'watch /a',
  'member list',
  'put a b',
  'nothing',
  'help',
  '--bogus set',
  '',
])('`%s` is not handled by the v2 fallback', async (line) => {
  expect(await v2(line)).toEqual({ stdout: '', stderr: '', code: undefined })
})

test('only command lines with an unknown command go to the fallback', async () => {
  const lines: string[] = []
  const runFallback = async (words: readonly string[]): Promise<number> => {
    lines.push(words.join(' '))
    return 7
  }
  const console = new RecordedConsole()
  const options = { console, environment: { ETCDCTL_ENDPOINTS: member.url }, runFallback }
  for (const line of ['set /a b', '--no-sync ls', 'get a']) {
    await runEtcdctl(line.split(' '), options)
  }
  expect(lines).toEqual(['set /a b', '--no-sync ls'])
})

test('a terminal gets a hint if the other API has the key, and a script does not', async () => {
  await v2('set /only/v2 1')
  const v3 = async (line: string, isTerminal = true): Promise<string> => {
    const console = new RecordedConsole('', isTerminal)
    const environment = { ETCDCTL_ENDPOINTS: member.url }
    expect(await runEtcdctl(line.split(' '), { console, environment })).toBe(0)
    return console.stdout + console.stderr
  }
  const hint = 'The v2 API has matching data: ETCDCTL_API=2 etcdctl'
  expect(await v3('get /only/v2')).toBe(`${hint} get /only/v2\n`)
  expect(await v3('get /only --prefix')).toBe(`${hint} ls /only\n`)
  expect(await v3('get /only/v2', false)).toBe('')
  expect(await v3('get /none')).toBe('')
  expect(await v3('user list')).toBe('')
  const watching = new RecordedConsole('', true)
  const environment = { ETCDCTL_ENDPOINTS: member.url }
  let interrupt: (why: Error) => void = () => undefined
  const interrupted = new Promise<never>((_, reject) => {
    interrupt = reject
  })
  const options = { console: watching, environment, interrupted }
  const watch = runEtcdctl(['watch', '/only/v2'], options)
  await vi.waitFor(() => expect(watching.stderr).toBe(`${hint} get /only/v2\n`), 10_000)
  interrupt(new CommandFailure('', 130))
  expect(await watch).toBe(130)
  await v3('put /only/v3 1')
  const back = 'The v3 API has matching data: ETCDCTL_API=3 etcdctl get'
  expect((await v2('ls /only/v3', {}, true)).stderr).toMatch(
    new RegExp(`^Error: {2}100: Key not found \\(/only/v3\\) \\[\\d+\\]\n${back} /only/v3\n$`),
  )
  expect((await v2('ls /only/v3')).stderr).not.toContain(back)
})

test.each([
  [404, '404 page not found\n', 'etcd 3.4 and 3.5 serve the v2 API only with --enable-v2'],
  [400, 'Client sent an HTTP request to an HTTPS server.\n', 'use https://'],
])('a status %d response that is not from the v2 API gives a hint: %s', async (status, body, cure) => {
  const server = createServer((_, response) => response.writeHead(status).end(body))
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  for (const line of ['ls /', 'set /a b', 'cluster-health']) {
    const { stderr, code } = await v2(line, { ETCDCTL_ENDPOINTS: url })
    expect(stderr).toMatch(/^Error: {2}.+\n.+\n$/)
    expect(stderr).toContain(cure)
    expect(code).toBe(4)
  }
  server.close()
})

test('import copies a snapshot, and hidden keys only if they are named', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-import-'))
  const [nowMs, snap] = [Date.now(), join(directory, 'snap')]
  const store = new V2Store([])
  const inTenSeconds = BigInt(nowMs + 10_000) * 1_000_000n
  for (const [path, expirationNs] of [['/i/a'], ['/i/soon', inTenSeconds], ['/i/_h/b']] as const) {
    const node = { path, value: `of ${path}`, isDirectory: false, expirationNs }
    expect(store.set({ ...node, nowMs, refresh: false })).toMatchObject({ kind: 'event' })
  }
  writeFileSync(snap, store.saveNoCopy())
  expect(await v2(`import --snap ${snap}`)).toEqual({
    stdout: `starting to import snapshot ${snap} with 10 clients\nfinished importing 2 keys\n`,
    stderr: '',
    code: 0,
  })
  expect((await v2('ls /i')).stdout.split('\n').sort()).toEqual(['', '/i/a', '/i/soon'])
  expect((await v2('-o extended set /i/a new')).stdout).toContain('PrevNode.Value: of /i/a\n')
  await v2(`import --snap ${snap} --hidden /i/_h -c 2`)
  expect((await v2('ls /i/_h')).stdout).toBe('/i/_h/b\n')
  writeFileSync(snap, 'no snapshot')
  expect((await v2(`import --snap ${snap}`)).stderr).toMatch(/^cannot recover the snapshot file: /)
  expect(await v2('import')).toMatchObject({
    code: 1,
    stderr: 'no snapshot file provided (use --snap)\n',
  })
  rmSync(directory, { recursive: true })
})
