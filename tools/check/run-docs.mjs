/**
 * Runs the commands of the manual as written, in a clean clone, and compares their output with the
 * page. Exits with 1 if a command fails or prints something else.
 *
 * A page takes part if it has test directions in docs/pages/, which docs/internals/testing.md
 * describes. A runbook starts from the cluster that docs/operate/production.md sets up. Any other
 * page runs in one shell and an empty directory.
 *
 * With SAMPLE_CASES=true and no pages, as in CI, the test seed chooses a few of the runbooks.
 *
 * Needs git, the npm registry, /usr/bin/etcd, curl and openssl; for runbooks, also root and iproute2.
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { testSeed } from '../../test/support/test-seed.mjs'
import { parseCommandLine } from '../lib/command-line.mjs'
import { readPages } from './docs/directions.mjs'
import { runRunbook } from './docs/runbook.mjs'

const root = resolve(import.meta.dirname, '../..')
const LIMIT_MS = 240_000
/** Lines printed from each log of a failed session. They show why a member did not respond. */
const LOG_LINES = 15
const SAMPLED_RUNBOOKS = 2

const PAGES = readPages()
const SESSIONS = PAGES.filter(({ steps }) => steps === undefined)
const RUNBOOKS = PAGES.filter(({ steps }) => steps !== undefined)
const PRODUCTION = 'docs/operate/production.md'
/** The README's block that installs, starts the server and runs the tests. It is skipped. */
const SET_UP = /^npm ci /
/** The environment that docs/operate/install.md sets up once for all pages. */
const ENVIRONMENT = 'export PATH=$PWD/bin:$PATH ETCDCTL_API=3'
const UNTIL_SERVED = 'until curl -sf http://localhost:2379/health > health.log; do sleep 0.5; done'

/** The end of each log in a folder. */
function logsOf(folder) {
  const logs = readdirSync(folder).filter((name) => name.endsWith('.log'))
  const endOf = (name) =>
    readFileSync(join(folder, name), 'utf8').trimEnd().split('\n').slice(-LOG_LINES).join('\n')
  return logs.map((name) => `--- ${name}\n${endOf(name)}\n`).join('')
}

/** Runs one session and returns its failures. */
async function run({ page, server, blocks: all }, folder) {
  const blocks = all.filter(({ code }) => !SET_UP.test(code))
  const script = [
    'set -e',
    ENVIRONMENT,
    ...(server === undefined ? [] : [`${server} > server.log 2>&1 &`, UNTIL_SERVED]),
    ...blocks.map(({ code }, at) => `echo ${at} > block\n{\n${code}} > printed.${at}`),
  ].join('\n')
  writeFileSync(join(folder, 'session.sh'), script)
  const shell = spawn('bash', ['session.sh'], {
    cwd: folder,
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
    // Each start of Node.js would read the extra CA certificates, and the pages start hundreds of
    // processes.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: '' },
  })
  const timer = setTimeout(() => process.kill(-shell.pid, 'SIGKILL'), LIMIT_MS)
  const [code, signal] = await once(shell, 'exit')
  clearTimeout(timer)
  // Kill the members that the page started.
  try {
    process.kill(-shell.pid, 'SIGKILL')
  } catch {
    // None is left.
  }
  const read = (name) => readFileSync(join(folder, name), 'utf8')
  if (code !== 0) {
    const { code: commands } = blocks[Number(read('block'))]
    return [`${page}: exited with ${code ?? signal} in\n${commands}${logsOf(folder)}`]
  }
  return blocks.flatMap(({ printed: expected }, at) =>
    expected === undefined || read(`printed.${at}`).endsWith(expected)
      ? []
      : [`${page}: printed\n${read(`printed.${at}`)}instead of\n${expected}`],
  )
}

function buildCleanClone(folder) {
  spawnSync('git', ['clone', '-q', root, folder], { stdio: 'inherit' })
  const setUp = 'npm ci --ignore-scripts --silent && npm run --silent build'
  if (spawnSync('bash', ['-c', setUp], { cwd: folder, stdio: 'inherit' }).status !== 0) {
    throw new Error('the clean clone could not be built')
  }
}

function linkCheckout(folder) {
  // Otherwise the README's `npm start` would rebuild the programs while runbooks use them.
  spawnSync(process.execPath, [join(root, 'tools/build/build-if-stale.mjs')], { stdio: 'inherit' })
  const names = ['bin', 'dist', 'examples', 'node_modules', 'tools', 'package.json', 'Procfile']
  for (const name of names) symlinkSync(join(root, name), join(folder, name))
}

const { pages: wanted = [], local } = parseCommandLine({
  description:
    'Runs the commands of the manual in a clean clone and compares their output with the pages.',
  usage: '[pages..]',
  options: {
    local: { type: 'boolean', describe: 'use the build of this checkout instead of a clean clone' },
  },
  positionals: {
    pages: {
      choices: PAGES.map(({ page }) => page),
      describe: 'pages to run; all by default',
    },
  },
})
const isWanted = (page) => wanted.length === 0 || wanted.includes(page)

function sampleOf(runbooks) {
  if (process.env.SAMPLE_CASES !== 'true' || wanted.length > 0) return runbooks
  return runbooks.filter((_, at) => (at + testSeed()) % runbooks.length < SAMPLED_RUNBOOKS)
}

function report(page, found) {
  process.stdout.write(`${page}: ${found.length === 0 ? 'as written' : 'FAILED'}\n`)
  for (const failure of found) process.stdout.write(`${failure}\n`)
  if (found.length > 0) process.exitCode = 1
}

async function runSessions(folder) {
  const built = new Set(readdirSync(folder))
  for (const session of SESSIONS.filter(({ page }) => isWanted(page))) {
    for (const name of readdirSync(folder)) {
      if (!built.has(name)) rmSync(join(folder, name), { recursive: true, force: true })
    }
    report(session.page, await run(session, folder))
  }
}

/** Runs pages from a queue, which other calls share, until it is empty. */
async function runRunbooks(queue, checkout) {
  const setup = RUNBOOKS.find(({ page }) => page === PRODUCTION).steps
  while (queue.length > 0) {
    const { page, steps } = queue.shift()
    const all = page === PRODUCTION ? steps : [...setup, ...steps]
    const found = process.getuid() === 0 ? await runRunbook(all, checkout) : ['needs root']
    report(
      page,
      found.map((failure) => `${page}: ${failure}`),
    )
  }
}

// The service user of the runbooks must be able to read the clone.
process.umask(0o022)
const folder = mkdtempSync(join(tmpdir(), 'etcd-docs-'))
chmodSync(folder, 0o755)
try {
  if (local) linkCheckout(folder)
  else buildCleanClone(folder)
  // Every runbook starts with the setup, so that page runs by itself only on request.
  const queue = sampleOf(
    RUNBOOKS.filter(({ page }) => (page === PRODUCTION ? wanted.includes(page) : isWanted(page))),
  )
  const drain = () => runRunbooks(queue, local ? root : folder)
  // Runbooks have their own network, and mostly wait, so three pages run at a time.
  await Promise.all([runSessions(folder).then(drain), drain(), drain()])
} finally {
  rmSync(folder, { recursive: true, force: true, maxRetries: 5, retryDelay: 500 })
}
