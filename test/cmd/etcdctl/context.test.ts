// Goal: a context supplies the connection flags, loses to flags and variables, and is named by destructive commands.
// Method: two members that hold different values, and a temporary home directory.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import { runOnlyV2 } from '../../../src/cmd/etcdctl/v2-fallback.js'
import { Etcd } from '../../../src/index.js'
import { expectMode } from '../../support/systems.js'
import { RecordedConsole } from './recorded-console.js'

let home = ''
let one: Etcd
let two: Etcd
const file = () => join(home, '.config/etcdctl/contexts.json')

async function ctl(line: string, variables = {}, input = '', isTerminal = false) {
  const screen = isTerminal ? { rows: 24, columns: 80 } : undefined
  const console = new RecordedConsole(input, isTerminal, screen)
  const code = await runEtcdctl(line.split(' '), {
    console,
    environment: { HOME: home, ...variables },
    runFallback: (words, environment) => runOnlyV2(words, environment, console),
  })
  return { code, stdout: console.stdout, stderr: console.stderr }
}
const reached = async (flags = '', variables = {}) =>
  (await ctl(`get name --print-value-only ${flags}`.trim(), variables)).stdout.trim()

async function start(name: string) {
  const listenClientUrls = ['http://127.0.0.1:0']
  const dataDir = join(home, name)
  const etcd = await Etcd.start({ dataDir, listenClientUrls, listenPeerUrls: listenClientUrls })
  await ctl(`put name ${name} --endpoints ${etcd.clientUrl}`)
  return etcd
}

beforeAll(async () => {
  mkdirSync('.tmp', { recursive: true })
  home = mkdtempSync(resolve('.tmp/context-'))
  ;[one, two] = await Promise.all([start('one'), start('two')])
})
afterAll(async () => {
  await Promise.all([one.stop(), two.stop()])
  rmSync(home, { recursive: true, force: true })
})
beforeEach(async () => {
  rmSync(file(), { force: true })
  await ctl(`context set one --endpoints ${one.clientUrl}`)
  await ctl(`context set two --endpoints ${two.clientUrl}`)
  await ctl('context use one')
})

test('flags and variables override the current context', async () => {
  expect(await reached()).toBe('one')
  expect(await reached('--context two')).toBe('two')
  expect(await reached('', { ETCDCTL_CONTEXT: 'two' })).toBe('two')
  expect(await reached(`--endpoints ${two.clientUrl}`)).toBe('two')
  expect(await reached('--context one', { ETCDCTL_ENDPOINTS: two.clientUrl })).toBe('two')
  const switched = await ctl('context use two', { ETCDCTL_ENDPOINTS: one.clientUrl })
  expect(switched.stderr).toBe('Warning: ETCDCTL_ENDPOINTS is set and overrides the context\n')
})

test('a destructive command names the context, and a read does not', async () => {
  const stderr = `Using context "one" (${one.clientUrl})\n`
  expect(await ctl('del missing')).toEqual({ code: 0, stdout: '0\n', stderr })
  expect((await ctl('get name')).stderr).toBe('')
  expect((await ctl(`del missing --endpoints ${two.clientUrl}`)).stderr).toBe('')
})

test("the current context's user is sent only to its own endpoints", async () => {
  await ctl('context set one --user alice')
  const user = async (flags: string) =>
    /ETCDCTL_USER=(.*)/.exec((await ctl(`get k --debug --password p ${flags}`)).stderr)?.[1]
  expect(await user(`--endpoints ${new URL(one.clientUrl).host}`)).toBe('alice')
  expect(await user(`--endpoints ${two.clientUrl}`)).toBe('')
  expect(await user(`--endpoints ${two.clientUrl} --context one`)).toBe('alice')
  expect(await user('--user bob')).toBe('bob')
})

test('the shell keeps its context unless a line names another', async () => {
  const get = 'get name --print-value-only'
  const { stdout } = await ctl('shell', {}, `context use two\n${get}\n${get} --context two\n`)
  expect(stdout).toBe('Switched to context two\none\ntwo\n')
})

test('v2 commands use the context', async () => {
  const stderr = `Using context "two" (${two.clientUrl})\n`
  expect(await ctl('--context two --no-sync set /k v')).toEqual({ code: 0, stdout: 'v\n', stderr })
  expect((await ctl('--no-sync ls /')).stdout).toBe('')
  expect((await ctl('--no-sync ls /', { ETCDCTL_CONTEXT: 'two' })).stdout).toBe('/k\n')
  expect((await ctl('--context three ls /')).stderr).toContain('there is no context "three"')
})

test('contexts are updated, listed and removed', async () => {
  await ctl('context set two --cacert package.json --user bob --command-timeout 90s')
  await ctl('context set two --user=')
  expect(JSON.parse((await ctl('context list -w json')).stdout)[1]).toEqual({
    name: 'two',
    current: false,
    endpoints: two.clientUrl,
    cacert: resolve('package.json'),
    'command-timeout': '1m30s',
  })
  expect((await ctl('context list')).stdout).toBe(
    `* one, ${one.clientUrl}\n  two, ${two.clientUrl}\n`,
  )
  expect((await ctl('context current')).stdout).toBe('one\n')
  await ctl('context remove one')
  expect((await ctl('context current')).stderr).toBe('Error: there is no current context\n')
  expectMode(file(), 0o600)
})

test.each([
  ['context set one --user root:secret', 'does not store passwords'],
  ['context set one --password secret', 'does not store passwords'],
  ['context set one --auth-jwt-token t', 'cannot store --auth-jwt-token'],
  ['context set three --user root', 'requires --endpoints'],
  ['context set one --cert package.json', 'both --cert and --key'],
  ['context set one --cacert missing.pem', 'open missing.pem: no such file or directory'],
  ['context set a/b', 'invalid context name "a/b"'],
  ['context use three', 'there is no context "three"; the contexts are: one, two'],
  ['get k --context constructor', 'there is no context "constructor"'],
])('%s is rejected', async (line, message) => {
  const { code, stderr } = await ctl(line)
  expect([code > 0, stderr]).toEqual([true, expect.stringContaining(message)])
  expect(await reached()).toBe('one')
})

test('a hand-edited file is read, and a corrupt one is reported', async () => {
  const edited = { current: 'x', contexts: { x: { endpoints: [two.clientUrl] } } }
  writeFileSync(file(), `\ufeff${JSON.stringify(edited)}\r\n\r\n`)
  expect(await reached()).toBe('two')
  writeFileSync(file(), '{"contexts": {"x": {"endpoint": "a:1"}}}')
  expect((await ctl('context set y --endpoints a:1')).stderr).toContain(
    `cannot read ${file()}: context "x" has the unknown key "endpoint"`,
  )
})

test.each([
  '--context one del missing',
  'del missing',
  '--context one --no-sync set /other v',
])('"%s" names the variable that overrides the context', async (line) => {
  const { code, stderr } = await ctl(line, { ETCDCTL_ENDPOINTS: two.clientUrl })
  expect([code, stderr]).toEqual([
    0,
    `Warning: ETCDCTL_ENDPOINTS overrides context "one": using ${two.clientUrl} instead of ` +
      `${one.clientUrl}. Unset the variable to use the context.\n`,
  ])
})

test('a variable that agrees with the context causes no warning', async () => {
  const { stderr } = await ctl('get name', { ETCDCTL_ENDPOINTS: new URL(one.clientUrl).host })
  expect(stderr).toBe('')
})

test('the warning about another setting omits the value', async () => {
  await ctl('context set one --user alice')
  const { stderr } = await ctl('get name', { ETCDCTL_USER: 'bob:secret' })
  expect(stderr).toBe('Warning: ETCDCTL_USER overrides the user of context "one".\n')
})

test('on a terminal, a write to overriding endpoints needs a confirmation', async () => {
  const variables = { ETCDCTL_ENDPOINTS: two.clientUrl }
  for (const reply of ['', '\n', 'n\n']) {
    const { code, stderr } = await ctl('--context one put asked v', variables, reply, true)
    expect([code, stderr]).toEqual([1, expect.stringContaining('Continue? [y/N]')])
  }
  const read = () => ctl('--context one get asked --print-value-only', variables, '', true)
  expect(await read()).toMatchObject({ code: 0, stdout: '' })
  await ctl('--context one put asked v', variables, 'y\n', true)
  expect((await read()).stdout).toBe('v\n')
})
