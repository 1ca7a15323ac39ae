/**
 * Smoke-tests an installed package: starts etcd, puts and gets a key through both APIs and the
 * installed etcdctl, and stops it with SIGTERM. Prints one line, and exits with 1 on a failure.
 */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { parseCommandLine } from '../lib/command-line.mjs'

const START_MS_MAX = 60_000
const END_MS_MAX = 20_000

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  server.close()
  await once(server, 'close')
  return port
}

async function until(limitMs, what, check) {
  for (const end = Date.now() + limitMs; Date.now() < end; await sleep(100)) {
    if (await check().catch(() => false)) return
  }
  throw new Error(`${what} within ${limitMs / 1000} s`)
}

/** A put and a get with the package's own client. */
async function v3(folder, address) {
  const load = createRequire(join(resolve(folder), 'package.json'))
  const { connect } = load('etcd-server/client')
  const client = connect({ endpoints: [address] })
  await client.put('greeting', 'hello')
  const entry = await client.get('greeting')
  await client.close()
  if (entry?.value !== 'hello') throw new Error('a v3 get gave another value')
}

/**
 * A put and a get with the installed etcdctl: `npx etcdctl` if the server's command is `npx etcd`.
 */
async function etcdctl(folder, address, words) {
  const [program, ...rest] = words.with(-1, `${words.at(-1)}ctl`)
  const run = async (...args) => {
    const all = [...rest, '--endpoints', address, ...args]
    const { stdout } = await promisify(execFile)(program, all, { cwd: folder })
    return stdout
  }
  const put = await run('put', 'farewell', 'goodbye')
  const got = await run('get', 'farewell')
  if (put !== 'OK\n' || got !== 'farewell\ngoodbye\n') throw new Error(`etcdctl: ${put}${got}`)
}

async function v2(address) {
  const url = `http://${address}/v2/keys/greeting`
  await fetch(url, { method: 'PUT', body: new URLSearchParams({ value: 'hello' }) })
  const { node } = await (await fetch(url)).json()
  if (node?.value !== 'hello') throw new Error('a v2 get gave another value')
}

const {
  directory: folder,
  command,
  words,
} = parseCommandLine({
  description: 'Smoke-tests an installed package.',
  usage: '<directory> <command> [words..]',
  positionals: {
    directory: { type: 'string', describe: 'the project that has the package in its node_modules' },
    command: { type: 'string', describe: 'the command that starts etcd, such as npx' },
    words: { type: 'string', describe: 'its arguments, such as etcd' },
  },
})
const data = mkdtempSync(join(tmpdir(), 'etcd-installed-'))
const [client, peer] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
let output = ''
let warning
const child = spawn(
  command,
  [
    ...words,
    ...['--data-dir', join(data, 'd'), '--initial-cluster', `default=http://${peer}`],
    ...['--listen-client-urls', `http://${client}`, '--advertise-client-urls', `http://${client}`],
    ...['--listen-peer-urls', `http://${peer}`, '--initial-advertise-peer-urls', `http://${peer}`],
  ],
  { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] },
)
for (const stream of [child.stdout, child.stderr]) {
  stream.on('data', (text) => {
    output = (output + text).slice(-2000)
    warning ??= /^\(node:\d+\).*$/m.exec(text)?.[0]
  })
}
const isServing = async () => (await fetch(`http://${client}/health`)).ok
try {
  await until(START_MS_MAX, 'etcd did not become healthy', isServing)
  await v3(folder, client)
  await etcdctl(folder, client, [command, ...words])
  await v2(client)
  child.kill('SIGTERM')
  await until(
    END_MS_MAX,
    'etcd did not stop after SIGTERM',
    async () => !(await isServing().catch(() => false)),
  )
  if (warning !== undefined) throw new Error(`Node.js warned: ${warning}`)
  process.stdout.write('put, get, etcdctl, v2 and SIGTERM are right\n')
} catch (error) {
  process.stdout.write(`FAILED: ${error.message}\n${output}\n`)
  process.exitCode = 1
} finally {
  child.kill('SIGKILL')
  rmSync(data, { recursive: true, force: true, maxRetries: 5, retryDelay: 200 })
}
