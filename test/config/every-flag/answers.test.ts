// Goal: flags control the client port's responses, logging and blocking. Method: query members with
// one flag each, over HTTP and in-process.
import { execFileSync } from 'node:child_process'
import { closeSync, constants, openSync, readFileSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePort } from '../../suites/interop/support/ports.js'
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

test('--audit-log-on-failure=drop serves requests that cannot be logged', async () => {
  const { client } = await startWith(['--audit-log=/dev/full', '--audit-log-on-failure=drop'])
  const key = 'k'.repeat(1000)
  for (let at = 0; at < 200; at++) await client.put(key, 'v')
  expect(await client.get(key)).toMatchObject({ version: 200 })
})

test('--audit-log-on-failure=block acknowledges nothing that cannot be logged', async () => {
  const { client } = await startWith(['--audit-log=/dev/full', '--audit-log-on-failure=block'])
  const outcomes: string[] = []
  const put = () => {
    void client
      .put('k', 'v')
      .then(() => 'acknowledged', String)
      .then((text) => outcomes.push(text))
    return outcomes.join()
  }
  await expect.poll(put, { interval: 200 }).toContain('audit log cannot be written')
  expect(outcomes).not.toContain('acknowledged')
})

test('--audit-log-on-failure=block writes each line before the response', async () => {
  const file = join(createDirectory(), 'audit.log')
  const { client } = await startWith([`--audit-log=${file}`, '--audit-log-on-failure=block'])
  const caller = async (_: unknown, number: number) => {
    for (let at = 0; at < 100; at++) {
      await client.put(`${number}/${at}`, 'v')
      expect(readFileSync(file).includes(`"${number}/${at}"`)).toBe(true)
    }
  }
  await Promise.all(Array.from({ length: 8 }, caller))
})

test('a stalled audit pipe shows in the server log and in /readyz until it is read', async () => {
  const path = join(createDirectory(), 'pipe')
  execFileSync('mkfifo', [path])
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK)
  onTestFinished(() => closeSync(pipe))
  const metricsUrl = `http://127.0.0.1:${await freePort()}`
  const { client, line, url } = await startWith([
    `--audit-log=${path}`,
    '--audit-log-on-failure=block',
    `--listen-metrics-urls=${metricsUrl}`,
  ])
  const filler = Buffer.alloc(2 ** 21)
  writeSync(pipe, filler)
  const put = client.put('k', 'v')
  await line('failed to write the audit log; rejecting requests')
  for (const base of [url, metricsUrl]) {
    expect(await (await fetch(`${base}/readyz`)).text()).toContain('[-]audit_log failed')
    expect(await statusOf(`${base}/livez`)).toBe(200)
  }
  readSync(pipe, filler)
  await put
  await line('audit log writes have resumed; accepting requests')
  expect(await statusOf(`${url}/readyz`)).toBe(200)
})
