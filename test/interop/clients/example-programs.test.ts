// Goal: the programs in examples/uses do what they promise. Method: they run as a reader would start them, on a member within
// this process.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { startMember, type TestMember } from '../../client/test-member.js'

const FOLDER = resolve(import.meta.dirname, '../../..', 'examples', 'uses')
/** A busy machine may need seconds. */
const PATIENCE = { timeout: 30_000 }

let member: TestMember
let etcd: SimpleClient
let folder: string
beforeAll(async () => {
  member = await startMember()
  etcd = connect({ endpoints: member.url })
  folder = mkdtempSync(join(tmpdir(), 'uses-'))
})
const children: ChildProcess[] = []
afterEach(async () => {
  for (const child of children.splice(0)) {
    if (child.exitCode !== null || child.signalCode !== null) continue
    child.kill('SIGKILL')
    await once(child, 'exit')
  }
})
afterAll(async () => {
  await etcd.close()
  await member.stop()
  rmSync(folder, { recursive: true })
})

function run(program: string, ...words: string[]) {
  const env = { ...process.env, ETCDCTL_ENDPOINTS: member.url }
  const child = spawn(process.execPath, [join(FOLDER, `${program}.mjs`), ...words], { env })
  children.push(child)
  let text = ''
  child.stdout.on('data', (data) => {
    text += data
  })
  child.stderr.on('data', (data) => {
    text += data
  })
  const exited = once(child, 'exit').then(([code]) => code)
  return { child, exited, printed: () => text }
}

test('requests reach the servers that are registered, and healthy', async () => {
  let isHealthy = true
  const service: Server = createServer((request, response) => {
    response.writeHead(isHealthy ? 200 : 500).end(`answer to ${request.url}`)
  })
  await once(service.listen(0, '127.0.0.1'), 'listening')
  const { port } = service.address() as AddressInfo
  const registration = run('register', 'web', `http://127.0.0.1:${port}`)
  const balancer = run('balance', 'web')
  await expect.poll(balancer.printed, PATIENCE).toMatch(/port \d+/)
  const url = `http://127.0.0.1:${/\d+/.exec(balancer.printed())}/page`
  const ask = async () => (await fetch(url)).text()
  await expect.poll(ask, PATIENCE).toBe('answer to /page')
  isHealthy = false
  await expect.poll(ask, PATIENCE).toBe('no server answers\n')
  await expect.poll(registration.printed, PATIENCE).toContain('removed services/web/')
  service.closeAllConnections()
  service.close()
})

test('a file follows the settings', async () => {
  await etcd.put('settings/colour', 'green')
  const file = join(folder, 'settings.json')
  run('configuration', 'settings/', file)
  const settings = () => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined)
  await expect.poll(settings, PATIENCE).toEqual({ colour: 'green' })
  await etcd.txn({ do: [{ put: 'settings/size', value: '7' }, { delete: 'settings/colour' }] })
  await expect.poll(settings, PATIENCE).toEqual({ size: '7' })
})

test('a command runs under a lock', async () => {
  const held = await etcd.lock('report')
  const { exited, printed } = run('lock', 'report', 'echo', 'done')
  await expect.poll(() => etcd.count({ prefix: 'report/' }), PATIENCE).toBe(2)
  expect(printed()).toBe('')
  await held.release()
  expect(await exited).toBe(0)
  expect(printed()).toBe('done\n')
})

test('a task of a worker that dies is done by another', async () => {
  expect(await run('queue', 'add', 'photos', '7').exited).toBe(0)
  await expect.poll(() => etcd.count({ prefix: 'queues/photos/tasks/' }), PATIENCE).toBe(1)
  const worker = run('queue', 'work', 'photos', 'false')
  await expect.poll(() => etcd.count({ prefix: 'queues/photos/taken/' }), PATIENCE).toBe(1)
  worker.child.kill('SIGKILL')
  const { printed } = run('queue', 'work', 'photos', 'echo')
  await etcd.delete({ prefix: 'queues/photos/taken/' })
  await expect.poll(printed, PATIENCE).toBe('7\n')
  await expect.poll(() => etcd.count({ prefix: 'queues/photos/' }), PATIENCE).toBe(0)
})

test('one leads, and the next one when it goes', async () => {
  const first = run('election', 'primary', 'one')
  await expect.poll(first.printed, PATIENCE).toBe('one leads\n')
  const second = run('election', 'primary', 'two')
  await expect.poll(() => etcd.count({ prefix: 'primary/' }), PATIENCE).toBe(2)
  first.child.kill('SIGTERM')
  await first.exited
  expect(first.printed()).toBe('one leads\none leads no more\n')
  await expect.poll(second.printed, PATIENCE).toBe('two leads\n')
})

test('programs begin together', async () => {
  const first = run('barrier', 'start', '2')
  await expect.poll(() => etcd.count({ prefix: 'barriers/start/waiting/' }), PATIENCE).toBe(1)
  const second = run('barrier', 'start', '2')
  expect([await first.exited, await second.exited]).toEqual([0, 0])
})
