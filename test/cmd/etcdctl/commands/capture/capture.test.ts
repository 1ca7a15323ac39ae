// Goal: requests captured on one member can be replayed on another. Method: two in-process members;
// inspect the capture file and the second member's keys.
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CommandFailure } from '../../../../../src/cli/command-failure.js'
import { EtcdClient } from '../../../../../src/client/client.js'
import { METHODS } from '../../../../../src/client/methods.js'
import { runEtcdctl } from '../../../../../src/cmd/etcdctl/program.js'
import { startMember } from '../../../../client/test-member.js'
import { RecordedConsole } from '../../recorded-console.js'

let members: Awaited<ReturnType<typeof startMember>>[]
let directory: string
beforeAll(async () => {
  members = await Promise.all([startMember(), startMember()])
  directory = mkdtempSync(join(tmpdir(), 'capture-'))
})
afterAll(async () => {
  await Promise.all(members.map((member) => member.stop()))
  await rm(directory, { recursive: true, maxRetries: 10 })
})

/** A busy machine may need seconds. */
const WAIT_OPTIONS = { timeout: 10_000 }

function begin(member: number, ...words: string[]) {
  const console = new RecordedConsole()
  const environment = { ETCDCTL_ENDPOINTS: members[member]?.url }
  let end: () => void = () => undefined
  const interrupted = new Promise<never>((_, reject) => {
    end = () => reject(new CommandFailure('', 130))
  })
  const ended = runEtcdctl(words, { console, environment, interrupted })
  return { console, end, ended }
}

async function ctl(member: number, ...words: string[]) {
  const { console, ended } = begin(member, ...words)
  const code = await ended
  return { code, stdout: console.stdout, stderr: console.stderr }
}

const key = (text: string): Buffer => Buffer.from(text)

/** Sends every kind of request that is replayed, with a secret in each value. */
async function work(client: EtcdClient): Promise<void> {
  const { ID: lease } = await client.call(METHODS.leaseGrant, { TTL: 100 as never })
  await client.call(METHODS.put, { key: key('/team/one'), value: key('secret-1'), lease })
  const watch = client.watch({ key: key('/team/'), rangeEnd: key('/team0') })
  await client.call(METHODS.txn, {
    compare: [{ key: key('/team/one'), target: 'VALUE', value: key('secret-1') }],
    success: [{ requestPut: { key: key('/team/two'), value: key('secret-22') } }],
  } as never)
  for await (const { events } of watch) if (events.length > 0) break
  await client.call(METHODS.range, { key: key('/team/'), rangeEnd: key('/team0') })
  // Hashing may fail here, which is irrelevant: the password must not appear in the capture.
  await client.call(METHODS.userAdd, { name: 'ann', password: 'secret-333' }).catch(() => undefined)
}

test('capture omits secrets, and replay repeats the calls on another member', async () => {
  const file = join(directory, 'calls')
  const client = new EtcdClient({ endpoints: members[0]?.url ?? '' })
  const { end, ended } = begin(0, 'capture', file)
  const written = async (): Promise<string> => {
    await client.call(METHODS.memberList, {})
    return existsSync(file) ? readFileSync(file, 'utf8') : ''
  }
  await expect.poll(written, WAIT_OPTIONS).toContain('Cluster/MemberList')
  expect((await ctl(0, 'capture', file)).stderr).toContain('file exists')
  await work(client)
  await expect.poll(written, WAIT_OPTIONS).toContain('Auth/UserAdd')
  await client.close()
  end()
  await ended

  const text = readFileSync(file, 'utf8')
  expect(text).not.toMatch(/secret|team|ann/)
  const lines = text.trim().split('\n').slice(1)
  const calls = lines.map((line) => JSON.parse(line).call)
  for (const call of [
    'KV/Put',
    'KV/Txn',
    'KV/Range',
    'Watch/Watch',
    'Lease/LeaseGrant',
    'Auth/UserAdd',
  ])
    expect(calls).toContain(call)

  expect(await ctl(0, 'replay', file)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('was captured on this cluster'),
  })
  const replayed = await ctl(1, 'replay', file, '--speed', '10')
  expect(replayed).toMatchObject({ code: 0, stderr: '' })
  expect(replayed.stdout).toMatch(/^KV\/Txn +1 /m)
  expect(replayed.stdout).toMatch(/skipped 1 that cannot be replayed/)
  const { stdout: found } = await ctl(1, 'get', '', '--prefix', '-w', 'json')
  const { kvs } = JSON.parse(found)
  const lengths = kvs.map((kv: { value: string }) => Buffer.from(kv.value, 'base64').length)
  expect(lengths.sort()).toEqual([8, 9])
  expect(kvs.filter((kv: { lease?: number }) => kv.lease !== undefined)).toHaveLength(1)
})

test('replay reports an invalid or missing file', async () => {
  const file = join(directory, 'notes')
  writeFileSync(file, 'hello\n')
  const { stderr, code } = await ctl(1, 'replay', file)
  expect({ stderr, code }).toEqual({
    stderr: `Error: ${file} is not an \`etcdctl capture\` file\n`,
    code: 1,
  })
  expect((await ctl(1, 'replay', join(directory, 'none'))).stderr).toContain('no such file')
  expect((await ctl(1, 'replay', file, '--speed', 'fast')).stderr).toContain('--speed has to be')
  const head = '{"format":"etcd-capture-1","clusterId":"1"}\n'
  writeFileSync(file, `${head}{"atMs":0,"call":"KV/Put","client":1,"request":{"kee":"a"}}\n`)
  expect((await ctl(1, 'replay', file)).stderr).toContain(`${file}:2: unknown field "kee"`)
  writeFileSync(file, `${head}{"atMs":0,"call":"KV/Put","client":1,"request":{"key":"a"}}\n{"atM`)
  const truncated = await ctl(1, 'replay', file)
  expect(truncated.stdout).toContain('Replayed 1 calls')
  expect(truncated.stderr).toContain(`${file} is truncated: line 3 is incomplete`)
  writeFileSync(file, `\ufeff${head}null\r\n\r\n\r\n`)
  expect((await ctl(1, 'replay', file)).stderr).toContain(`${file}:2: not a captured call`)
})
