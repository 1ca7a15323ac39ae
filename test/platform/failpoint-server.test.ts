// Goal: GOFAIL_HTTP and GOFAIL_FAILPOINTS work as in a gofail build of etcd, so that etcd's tests
// can drive this server. Method: HTTP requests to an in-process failpoint server; test/suites/crash covers
// panics.
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import { afterEach, expect, test } from 'vitest'
import {
  disarmFailpoint,
  FAILPOINT_NAMES,
  failpoint,
  failpointStatus,
} from '../../src/base/fault-injection/failpoints.js'
import { type FailpointServer, installFailpoints } from '../../src/platform/failpoint-server.js'

const PROGRAM = new URL('../../dist/platform/failpoint-worker.js', import.meta.url)

let server: FailpointServer | undefined
afterEach(async () => {
  for (const name of FAILPOINT_NAMES) disarmFailpoint(name)
  await server?.close()
  server = undefined
})

async function started(failpoints = ''): Promise<string> {
  const environment = { GOFAIL_HTTP: '127.0.0.1:0', GOFAIL_FAILPOINTS: failpoints }
  server = await installFailpoints(environment, PROGRAM)
  return `http://127.0.0.1:${server?.port}`
}

async function ask(url: string, method = 'GET', body?: string): Promise<readonly [number, string]> {
  const response = await fetch(url, { method, ...(body === undefined ? {} : { body }) })
  return [response.status, await response.text()]
}

test('no failpoint server starts without the variables', async () => {
  expect(await installFailpoints({})).toBeUndefined()
  expect(await installFailpoints({ GOFAIL_HTTP: '', GOFAIL_FAILPOINTS: '' })).toBeUndefined()
})

test('a failpoint is set, read, counted and deleted', async () => {
  const url = await started()
  const point = `${url}/raftDropHeartbeat`
  expect(await ask(point)).toEqual([404, 'failed to GET: failpoint: failpoint is disabled\n'])
  expect(await ask(`${point}/count`)).toEqual([
    500,
    'failed to GET: failpoint: failpoint is disabled\n',
  ])
  expect(await ask(point, 'PUT', '2*return')).toEqual([204, ''])
  expect(await ask(point)).toEqual([200, '2*return\n'])
  expect([1, 2, 3].map(() => failpoint('raftDropHeartbeat'))).toEqual([true, true, false])
  expect(await ask(`${point}/count`)).toEqual([200, '2'])
  expect(await ask(point, 'DELETE')).toEqual([204, ''])
  expect(await ask(point, 'DELETE')).toEqual([
    400,
    'failed to delete failpoint failpoint: failpoint is disabled\n',
  ])
})

test('deleting a failpoint wakes a sleeping thread at once', async () => {
  const url = await started('walBeforeSync=sleep("1h")')
  const remote = new Worker(
    `const { workerData: url } = require('node:worker_threads')
    const ask = () => fetch(url + '/walBeforeSync/count').then((answer) => answer.text())
    const wait = () => ask().then((count) => (count === '1' ? 0 : wait()))
    wait().then(() => fetch(url + '/walBeforeSync', { method: 'DELETE' }))`,
    { eval: true, workerData: url },
  )
  // The other thread runs before this one sleeps.
  await new Promise((resolve) => remote.once('online', resolve))
  failpoint('walBeforeSync')
  expect(failpointStatus('walBeforeSync')).toEqual({ kind: 'none', problem: 'DISABLED' })
  await remote.terminate()
})

test('the list has every name, with its terms when it is armed', async () => {
  const url = await started('walBeforeSync=off;;unknown=panic')
  const [status, text] = await ask(`${url}/`)
  expect(status).toBe(200)
  const lines = text.split('\n').slice(0, -1)
  expect(lines).toEqual(
    [...FAILPOINT_NAMES].map((name) => `${name}=${name === 'walBeforeSync' ? 'off' : ''}`).sort(),
  )
})

test('several failpoints are set in one request, and errors are reported', async () => {
  const url = await started()
  expect(await ask(`${url}/failpoints`, 'PUT', 'walAfterSync=off;beforeCommit=print')).toEqual([
    204,
    '',
  ])
  expect(failpointStatus('beforeCommit')).toMatchObject({ kind: 'armed', text: 'print' })
  expect(await ask(`${url}/failpoints`, 'PUT', 'walAfterSync')).toEqual([
    400,
    'fail to parse failpoint: bad failpoint "walAfterSync"\n',
  ])
  expect(await ask(`${url}/nowhere`, 'PUT', 'off')).toEqual([
    400,
    'fail to set failpoint: failpoint: failpoint does not exist\n',
  ])
  expect(await ask(`${url}/walAfterSync`, 'PUT', 'boom')).toEqual([
    400,
    'fail to set failpoint: failpoint: could not parse terms\n',
  ])
  expect(await ask(`${url}/walAfterSync`, 'PUT', 'x'.repeat(300_000))).toEqual([
    400,
    'failed ReadAll in PUT\n',
  ])
  expect(await ask(`${url}/nowhere`)).toEqual([
    404,
    'failed to GET: failpoint: failpoint does not exist\n',
  ])
  const post = await fetch(`${url}/walAfterSync`, { method: 'POST' })
  expect([post.status, post.headers.get('allow')]).toEqual([405, 'PUT'])
})

test('invalid GOFAIL variables are rejected', async () => {
  await expect(installFailpoints({ GOFAIL_FAILPOINTS: 'a=b=c' })).rejects.toThrow(
    'fail to parse failpoint: bad failpoint "a=b=c"',
  )
  await expect(installFailpoints({ GOFAIL_HTTP: 'nowhere' })).rejects.toThrow('missing port')
  const taken = createServer()
  await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve))
  const { port } = taken.address() as AddressInfo
  await expect(installFailpoints({ GOFAIL_HTTP: `127.0.0.1:${port}` }, PROGRAM)).rejects.toThrow(
    `GOFAIL_HTTP: listen tcp 127.0.0.1:${port}: bind: address already in use`,
  )
  taken.close()
})

test('every failpoint name occurs in the source', () => {
  const root = fileURLToPath(new URL('../../', import.meta.url))
  const source = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('base/fault-injection/failpoints.ts'))
    .map((name) => readFileSync(join(root, 'src', name), 'utf8'))
    .join('\n')
  for (const name of FAILPOINT_NAMES) expect(source, name).toContain(`'${name}'`)
})
