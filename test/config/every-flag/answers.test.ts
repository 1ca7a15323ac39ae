// Goal: flags control the client port's responses, logging and blocking. Method: query members with
// one flag each, over HTTP and in-process.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createDirectory, startWith } from './running.js'

const statusOf = async (url: string, init?: RequestInit): Promise<number> =>
  (await fetch(url, init)).status

test('--cors allows only the listed origin', async () => {
  const { url } = await startWith(['--cors=http://a.example:80'])
  const allowed = async (origin: string): Promise<string | null> =>
    (await fetch(`${url}/v3/kv/range`, { method: 'OPTIONS', headers: { origin } })).headers.get(
      'access-control-allow-origin',
    )
  expect(await allowed('http://a.example:80')).toBe('http://a.example:80')
  expect(await allowed('http://b.example:80')).toBeNull()
})

test('--enable-grpc-gateway=false and --enable-console=false remove their endpoints', async () => {
  const read = { method: 'POST', body: '{"key":"aw=="}' }
  const both = await startWith([])
  expect(await statusOf(`${both.url}/v3/kv/range`, read)).toBe(200)
  expect(await statusOf(`${both.url}/console/`)).toBe(200)
  const plain = await startWith(['--enable-grpc-gateway=false'])
  expect(await statusOf(`${plain.url}/v3/kv/range`, read)).toBe(404)
  const quiet = await startWith(['--enable-console=false'])
  expect(await statusOf(`${quiet.url}/console/`)).toBe(404)
})

test('--warning-apply-duration and --warning-unary-request-duration log slow requests', async () => {
  const { client, line } = await startWith([
    ...['--warning-apply-duration=1ns', '--warning-unary-request-duration=1ns'],
  ])
  await client.put('k', 'v')
  await line('apply request took too long')
  await line('request stats')
})

test('--watch-progress-notify-interval sends periodic progress notifications', async () => {
  const { client } = await startWith(['--watch-progress-notify-interval=100ms'])
  const key = new TextEncoder().encode('k')
  const answers: number[] = []
  for await (const { events } of client.rpc.watch({ key, progressNotify: true })) {
    answers.push(events.length)
    if (answers.length === 2) break
  }
  expect(answers).toEqual([0, 0])
})

test.each([
  ['--audit-log-level=write', ['Put']],
  ['--audit-log-level=all', ['Put', 'Range']],
])('--audit-log records the calls for %s', async (level, wanted) => {
  const file = join(createDirectory(), 'audit.log')
  const { client } = await startWith([`--audit-log=${file}`, level])
  await client.put('k', 'v')
  await client.get('k')
  const called = (): readonly unknown[] =>
    readFileSync(file, 'utf8')
      .match(/\bKV\/\w+/g)
      ?.map((name) => name.slice(3)) ?? []
  await expect.poll(called).toEqual(wanted)
})

test.each([
  ['--audit-log-on-failure=block', true],
  ['--audit-log-on-failure=drop', false],
])('%s', async (flag, isRefused) => {
  const { client } = await startWith(['--audit-log=/dev/full', flag])
  const key = 'k'.repeat(1000)
  const failures: unknown[] = []
  for (let at = 0; at < 200 && failures.length === 0; at++)
    await client.put(key, 'v').catch((error: unknown) => failures.push(error))
  expect(failures.length > 0).toBe(isRefused)
})
