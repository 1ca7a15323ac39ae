// Goal: of simultaneous first starts, one creates the WAL and the others fail without a change.
// Method: the first member waits for a discovery service that does not respond, so it has no WAL
// yet when the second one starts.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { Etcd, type EtcdOptions } from '../../../src/index.js'
import { START_LOCK_NAME } from '../../../src/server/datadir/data-directory.js'

let root = ''
beforeEach(() => {
  mkdirSync('.tmp', { recursive: true })
  root = resolve(mkdtempSync(join('.tmp', 'start-lock-')))
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

const urls = ['http://127.0.0.1:0']
const start = (data: string, wal: string | undefined, more: EtcdOptions = {}): Promise<Etcd> =>
  Etcd.start({
    dataDir: join(root, data),
    ...(wal === undefined ? {} : { walDir: join(root, wal) }),
    listenClientUrls: urls,
    listenPeerUrls: urls,
    ...more,
  })

/** Resolves once the member waits, with a function that makes its start fail. */
async function startAndWait(data: string, wal: string | undefined): Promise<() => Promise<void>> {
  const service = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void service.close())
  await once(service, 'listening')
  const discovery = `http://127.0.0.1:${(service.address() as AddressInfo).port}/token`
  const starting = start(data, wal, { discovery })
  const [, response] = await Promise.race([once(service, 'request'), starting as Promise<never>])
  return async () => {
    response.writeHead(404, { connection: 'close' }).end('{"errorCode":100}')
    await expect(starting).rejects.toThrow()
  }
}

test.each([
  ['the same data directory', 'a', undefined, false],
  ['the same new WAL directory', 'b', 'wal', false],
  ['the same empty WAL directory', 'b', 'wal', true],
])('a member cannot start while another starts with %s', async (_, data, wal, isPresent) => {
  if (isPresent) mkdirSync(join(root, 'wal'))
  const fail = await startAndWait('a', wal)
  await expect(start(data, wal)).rejects.toThrow('is in use')
  await fail()
  expect(readdirSync(root).includes('wal')).toBe(isPresent)
  await (await start(data, wal)).stop()
})

test('members whose WAL directories share a parent start at the same time', async () => {
  const fail = await startAndWait('a', 'wals/a')
  await (await start('b', 'wals/b')).stop()
  await fail()
})

test('the WAL directory may be the data directory', async () => {
  for (let count = 0; count < 2; count++) await (await start('a', 'a')).stop()
})

test('the lock files of a killed member do not block a start, which removes them', async () => {
  for (const name of ['a', 'wal']) {
    mkdirSync(join(root, name))
    writeFileSync(join(root, name, START_LOCK_NAME), '')
  }
  const etcd = await start('a', 'wal')
  onTestFinished(() => etcd.stop())
  for (const name of ['a', 'wal'])
    expect(readdirSync(join(root, name))).not.toContain(START_LOCK_NAME)
})
