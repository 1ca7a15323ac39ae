// Goal: a developer can use the project on Windows. Method: Node.js for Windows builds and runs a
// fresh checkout under Wine, and clients on Linux check the members. The simulated disk has the
// rules of Windows that Wine does not enforce.
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import {
  connect,
  type SimpleClient,
  type SimpleClientOptions,
} from '../../../src/client/simple-client.js'
import { Etcd } from '../../../src/server/etcd.js'
import { Authority } from '../interop/support/certificates.js'
import { endingOf } from '../interop/support/member-process.js'
import { freePort } from '../interop/support/ports.js'
import { CHECKOUT, NODE, NPM, type WindowsProcess, Wine } from './support/wine.js'

vi.setConfig({ testTimeout: 1_800_000, hookTimeout: 900_000 })
const SLOW = { timeout: 600_000, interval: 500 }
const wine = new Wine()
const shim = (name: string): string => `node_modules\\.bin\\${name}.cmd`

/** Writes the commands of this package and of vitest with npm's own code. */
async function writeShims(): Promise<void> {
  const require = createRequire(wine.onLinux(NPM[1]))
  const inCheckout = (path: string): string => wine.onLinux(`${CHECKOUT}\\${path}`)
  const { bin } = require(inCheckout('package.json'))
  for (const [name, file] of Object.entries<string>({
    ...bin,
    vitest: 'node_modules/vitest/vitest.mjs',
  })) {
    const path = inCheckout(shim(name))
    await require('cmd-shim')(inCheckout(file), path.replace(/\.cmd$/, ''))
    // Wine's cmd.exe stops at this jump to a missing label, where Windows continues.
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^endLocal & goto .*%COMSPEC% & /m, ''))
  }
}

beforeAll(async () => {
  await wine.install()
  await writeShims()
  await wine.run(...NPM, 'run', 'prestart')
})
afterEach(() => wine.killStarted())
afterAll(() => wine.remove())

/** Free ports for a member, and its flags. */
async function plan(name: string, scheme = 'http') {
  const url = `${scheme}://127.0.0.1:${await freePort()}`
  const peerUrl = `${scheme}://127.0.0.1:${await freePort()}`
  const dataDir = `C:\\member dåta\\${name}`
  const peer = `${name}=${peerUrl}`
  const flags = [
    ...['--name', name, '--data-dir', dataDir, '--initial-cluster', peer],
    ...['--listen-client-urls', url, '--advertise-client-urls', url],
    ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
  ]
  return { url, dataDir, peer, flags }
}

async function ready(member: WindowsProcess): Promise<WindowsProcess> {
  const isReady = (): boolean => member.output().includes('ready to serve client requests')
  await expect.poll(() => isReady() || member.child.exitCode !== null, SLOW).toBe(true)
  expect(isReady(), member.output()).toBe(true)
  return member
}

const serve = (...flags: readonly string[]): Promise<WindowsProcess> =>
  ready(wine.shell(shim('etcd'), ...flags))

const etcdctl = (url: string, ...words: readonly string[]): Promise<string> =>
  wine.run(
    shim('etcdctl'),
    '--endpoints',
    url,
    '--dial-timeout=1m',
    '--command-timeout=1m',
    ...words,
  )

function clientOf(url: string, options: SimpleClientOptions = {}): SimpleClient {
  const client = connect({ endpoints: [url], timeoutMs: 60_000, ...options })
  onTestFinished(() => client.close())
  return client
}

/** Runs a member on Linux that replaces the value of `key`, and returns the previous value. */
async function swapOnLinux(dataDir: string, value: string): Promise<string | undefined> {
  const urls = ['http://127.0.0.1:0']
  const etcd = await Etcd.start({
    dataDir: wine.onLinux(dataDir),
    listenClientUrls: urls,
    listenPeerUrls: urls,
  })
  try {
    const previous = await etcd.client().get('key')
    await etcd.client().put('key', value)
    return previous?.value
  } finally {
    await etcd.stop()
  }
}

test('npm start runs a member, which keeps a write across a crash', async () => {
  const { url, flags } = await plan('start')
  const member = await ready(wine.shell(...NPM, 'start', '--', ...flags))
  expect(await etcdctl(url, 'put', 'key', 'value')).toBe('OK\n')
  await member.kill()
  await expect
    .poll(
      () =>
        fetch(url).then(
          () => 'open',
          () => 'closed',
        ),
      SLOW,
    )
    .toBe('closed')
  await serve(...flags)
  expect(await etcdctl(url, 'get', 'key')).toBe('key\nvalue\n')
})

test('Ctrl+C stops a member, whose data moves between Linux and Windows', async () => {
  const { url, flags, dataDir } = await plan('moved')
  await swapOnLinux(dataDir, 'Linux')
  const member = await ready(
    wine.start((log) => [NODE, 'bin\\etcd', ...flags, '--log-outputs', log]),
  )
  expect(await clientOf(url).get('key')).toMatchObject({ value: 'Linux' })
  await clientOf(url).put('key', 'Windows')
  // Wine turns this signal into CTRL_C_EVENT.
  member.child.kill('SIGINT')
  expect(await endingOf(member.child)).toMatchObject({ code: 130 })
  expect(member.output()).toContain('closed etcd server')
  expect(await swapOnLinux(dataDir, '')).toBe('Windows')
})

test('other processes are kept off the directories of a running member', async () => {
  const [first, second] = [await plan('locked'), await plan('copy')]
  const wal = ['--wal-dir', 'D:\\wal']
  const member = await serve(...first.flags, ...wal)
  cpSync(wine.onLinux(first.dataDir), wine.onLinux(second.dataDir), { recursive: true })
  for (const { dataDir } of [first, second]) {
    const outcome = await serve(...second.flags, '--data-dir', dataDir, ...wal).then(
      (other) => `both started:\n${member.output()}\n${other.output()}`,
      (error: Error) => error.message,
    )
    expect(outcome).toContain('is in use')
  }
  const defragment = () => wine.run(shim('etcdutl'), 'defrag', '--data-dir', first.dataDir)
  await expect(defragment()).rejects.toThrow('is in use')
  await member.kill()
  expect(await defragment()).toContain('finished defragmenting')
})

test('a member of a cluster with mutual TLS catches up from a snapshot', async () => {
  const authority = await Authority.create(wine.onLinux('D:'))
  const tls = { caFile: authority.caFile, ...(await authority.issue('member')) }
  const [lagging, writer, third] = [
    await plan('m1', 'https'),
    await plan('m2', 'https'),
    await plan('m3', 'https'),
  ]
  const files = {
    'cert-file': tls.certFile,
    'key-file': tls.keyFile,
    'trusted-ca-file': tls.caFile,
  }
  const shared = [
    ...Object.entries(files).flatMap(([flag, path]) =>
      ['--', '--peer-'].map((prefix) => `${prefix}${flag}=D:\\${basename(path)}`),
    ),
    ...['--client-cert-auth', '--peer-client-cert-auth'],
    ...['--initial-cluster', [lagging.peer, writer.peer, third.peer].join()],
    ...['--snapshot-count=10', '--snapshot-catchup-entries=5', '--election-timeout=5000'],
  ]
  const [member] = await Promise.all(
    [lagging, writer, third].map(({ flags }) => serve(...flags, ...shared)),
  )
  await member?.kill()
  const client = clientOf(writer.url, { tls })
  await expect.poll(() => client.put('key', 'first'), SLOW).toBeDefined()
  for (let at = 1; at <= 50; at++) await client.put('key', String(at))
  const restarted = await serve(...lagging.flags, ...shared)
  expect(await clientOf(lagging.url, { tls }).get('key')).toMatchObject({ value: '50' })
  await expect.poll(restarted.output, SLOW).toContain('"applied snapshot"')
})

test('a saved snapshot and a scheduled backup can be restored', async () => {
  const [source, target] = [await plan('source'), await plan('target')]
  await serve(...source.flags, '--backup-dir', 'D:\\backups', '--backup-log-interval=1s')
  await clientOf(source.url).put('key', 'saved')
  await etcdctl(source.url, 'snapshot', 'save', 'D:\\saved.db')
  await clientOf(source.url).put('key', 'archived')
  const restore = [shim('etcdutl'), 'snapshot', 'restore']
  const wal = ['--wal-dir', 'D:\\restored-wal']
  const reserved = ['--data-dir', 'C:\\other\\member\\leveldb']
  await expect(wine.run(...restore, 'D:\\saved.db', ...reserved)).rejects.toThrow('is reserved')
  await wine.run(...restore, 'D:\\saved.db', '--data-dir', target.dataDir, ...wal)
  await serve(...target.flags, ...wal)
  expect(await clientOf(target.url).get('key')).toMatchObject({ value: 'saved' })
  const restoreBackup = async (): Promise<string | undefined> => {
    rmSync(wine.onLinux('C:\\restored'), { recursive: true, force: true })
    await wine.run(...restore, 'D:\\backups', '--data-dir', 'C:\\restored')
    return swapOnLinux('C:\\restored', '')
  }
  await expect.poll(restoreBackup, SLOW).toBe('archived')
})

test('Etcd.start and TestCluster work, and a write is flushed before it is acknowledged', async () => {
  expect(
    await wine.run('node', 'test\\suites\\packaging\\support\\embedded-members.cjs'),
  ).toContain('passed')
})

test('a Unix socket is rejected with the reason', async () => {
  const { flags } = await plan('socket')
  await expect(serve(...flags, '--listen-client-urls', 'unix://etcd.sock:0')).rejects.toThrow(
    'no Unix sockets on Windows',
  )
})

test('npm test passes for the code that depends on the operating system', async () => {
  const directories = ['test/platform', 'test/bin', 'test/runtime']
  expect(await wine.run(...NPM, 'test', '--', ...directories)).toContain('passed')
})
