/**
 * How many function calls one request of one client costs each member: a figure without noise, on any machine. V8 compiles
 * what runs often; at a few requests a second nothing does, and each call costs 50 to 100 ns. So this is what an ordinary
 * user waits for, and what an idle member takes of the processor. What a member does anyway while requests are made is not
 * counted with them.
 * `node bench/calls.mjs [--members 1,3] [--top N] [--of put,get,idle] [--check]`, built. `--top` lists the functions that
 * are called most, `--check` fails where a figure is above its limit.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { putRequest, rangeRequest } from './grpc-frames.mjs'
import { fill, leaderPort, openSession, unary } from './load.mjs'
import { OURS, scratchFile, sleep, startCluster } from './servers.mjs'

const REQUESTS = 1000
/** Lists of 500 key-values, and of as many keys alone. */
const LISTS = 100
const LISTED = { end: 'bench0', limit: 500 }
const IDLE_SECONDS = 5
/** By then members have looked at each other for the first time. They do so again after half a minute. */
const SETTLED_MS = 10_000
/** What CI lets pass: a little above what was seen. Idle is by the second. */
const LIMITS = {
  'one member': { put: 610, get: 300, idle: 780, list: 4300, keys: 8400 },
  'leader of three': { put: 1150, get: 510, idle: 2700 },
  'follower of three': { put: 540, get: 105, idle: 1700 },
}

const option = (name, otherwise) => {
  const at = process.argv.indexOf(name)
  return at < 0 ? otherwise : process.argv[at + 1]
}
const top = Number(option('--top', 0))
const shown = option('--of', 'put').split(',')

const bundle = resolve(import.meta.dirname, '..', 'dist', 'bundle')
const sources = new Map()
/** The module that a place in the bundle comes from. */
function moduleAt(url, offset) {
  const file = url.slice(url.lastIndexOf('/') + 1)
  if (!url.includes('bundle/') || !existsSync(join(bundle, file))) return url
  if (!sources.has(file)) sources.set(file, readFileSync(join(bundle, file), 'latin1'))
  const text = sources.get(file)
  const at = text.lastIndexOf('\n// dist/', offset)
  return at < 0 ? file : text.slice(at + 9, text.indexOf('\n', at + 1))
}

/** The calls of each member since the last time, by function. */
async function takeCalls(out, members) {
  const files = members.map(({ child }) => `${out}.${child.pid}`)
  for (const file of files) rmSync(file, { force: true })
  for (const { child } of members) child.kill('SIGUSR2')
  while (!files.every(existsSync)) await sleep(20)
  return files.map((file) => JSON.parse(readFileSync(file, 'utf8')))
}

const sum = (functions) => functions.reduce((total, [, , , count]) => total + count, 0)

/** What each member calls during some work, and how long that took. */
async function timed(out, members, work) {
  const startedMs = performance.now()
  await work()
  const calls = await takeCalls(out, members)
  return { calls, seconds: (performance.now() - startedMs) / 1000 }
}

async function countIn(count) {
  const out = scratchFile(`calls-${process.pid}`)
  process.env.CALLS_OUT = out
  const hook = pathToFileURL(join(import.meta.dirname, 'count-calls.mjs')).href
  const cluster = await startCluster(
    { ...OURS, command: [process.execPath, '--import', hook, ...OURS.command] },
    count,
  )
  try {
    const port = await leaderPort(cluster)
    const session = openSession(port)
    const ask = async (method, message, requests) => {
      for (let at = 0; at < requests; at++)
        await unary(session, `/etcdserverpb.KV/${method}`, message)
    }
    const put = putRequest(Buffer.from('foo'), Buffer.alloc(100, 120))
    await ask('Put', put, 300)
    await sleep(SETTLED_MS)
    await takeCalls(out, cluster.members)
    const idle = await timed(out, cluster.members, () => sleep(IDLE_SECONDS * 1000))
    const put1000 = await timed(out, cluster.members, () => ask('Put', put, REQUESTS))
    const key = rangeRequest(Buffer.from('foo'))
    const get1000 = await timed(out, cluster.members, () => ask('Range', key, REQUESTS))
    await fill({ port, keys: 1000 })
    await takeCalls(out, cluster.members)
    const list = rangeRequest('bench/', LISTED)
    const list100 = await timed(out, cluster.members, () => ask('Range', list, LISTS))
    const keys = rangeRequest('bench/', { ...LISTED, keysOnly: true })
    const keys100 = await timed(out, cluster.members, () => ask('Range', keys, LISTS))
    session.destroy()
    return cluster.members.map((member, at) => {
      const idleSecond = sum(idle.calls[at]) / idle.seconds
      const each = ({ calls, seconds }, requests = REQUESTS) =>
        (sum(calls[at]) - idleSecond * seconds) / requests
      return {
        role:
          count === 1 ? 'one member' : `${member.port === port ? 'leader' : 'follower'} of three`,
        figures: {
          put: each(put1000),
          get: each(get1000),
          idle: idleSecond,
          list: each(list100, LISTS),
          keys: each(keys100, LISTS),
        },
        calls: {
          put: put1000.calls[at],
          get: get1000.calls[at],
          idle: idle.calls[at],
          list: list100.calls[at],
          keys: keys100.calls[at],
        },
      }
    })
  } finally {
    await cluster.stop()
    for (const { child } of cluster.members) rmSync(`${out}.${child.pid}`, { force: true })
  }
}

const per = { put: REQUESTS, get: REQUESTS, idle: IDLE_SECONDS, list: LISTS, keys: LISTS }
let isAbove = false
for (const members of option('--members', '1,3').split(',').map(Number)) {
  for (const { role, figures, calls } of await countIn(members)) {
    const limited = Object.entries(figures).filter(([what]) => what in LIMITS[role])
    const shownFigures = limited.map(([what, exact]) => {
      const figure = Math.round(exact)
      const limit = LIMITS[role][what]
      if (figure > limit) isAbove = true
      return `${what} ${figure}${figure > limit ? ` (more than ${limit})` : ''}`
    })
    console.log(`${role.padEnd(17)}  ${shownFigures.join(', ')}`)
    if (top === 0) continue
    for (const what of shown) {
      console.log(`  ${what}:`)
      const most = calls[what].sort((a, b) => b[3] - a[3]).slice(0, top)
      for (const [url, name, offset, count] of most) {
        const each = (count / per[what]).toFixed(1).padStart(8)
        console.log(`${each}  ${moduleAt(url, offset)}  ${name || '(anonymous)'}`)
      }
    }
  }
}
if (isAbove && process.argv.includes('--check')) process.exit(1)
