/**
 * Benchmarks this server and etcd with the same load generators, and writes the result file from
 * which docs/reference/benchmarks.md is generated. That page lists the prerequisites.
 */
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, machine, totalmem, type } from 'node:os'
import { dirname, relative, resolve } from 'node:path'
import { scratchFile } from './lib/scratch.mjs'
import { PEER } from './lib/servers.mjs'
import { measureRow } from './suite/measure-row.mjs'
import { isFull, isPublishable, only } from './suite/options.mjs'
import { ROWS } from './suite/rows.mjs'

const PUBLISHED_FILE = resolve(import.meta.dirname, 'results/latest.json')

const print = (line) => process.stdout.write(`${line}\n`)

function fail(message) {
  process.stderr.write(`bench: ${message}\n`)
  process.exit(1)
}

function printRow({ name, durationSeconds, measurements, failure }) {
  print(`${name} (${durationSeconds} s)${failure === undefined ? '' : ` FAILED: ${failure}`}`)
  for (const { name, unit, better, etcd, ours, ratioMin, ratioMax } of measurements) {
    const ratio = better === 'higher' ? ours / etcd : etcd / ours
    const ratios = `${ratio.toFixed(2)} (${ratioMin.toFixed(2)} to ${ratioMax.toFixed(2)})`
    print(`  ${name} (${unit}): etcd ${etcd}, ours ${ours}, ratio ${ratios}`)
  }
}

if (!existsSync(PEER.command[0]))
  fail('no etcd to compare with: run test/suites/external/etcd.sh .tmp/gobin 3.7')
const rows = ROWS.filter(({ name, isLong }) =>
  only === undefined ? isFull || !isLong : name.toLowerCase().includes(only),
)
if (rows.length === 0)
  fail(`no row name contains '${only}'. The rows are:\n${ROWS.map(({ name }) => name).join('\n')}`)

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'))
const result = {
  versions: { product: version, etcd: PEER.version, node: process.versions.node },
  machine: {
    cpu: cpus()[0].model.trim(),
    cores: availableParallelism(),
    memoryGiB: Math.round(totalmem() / 1024 ** 3),
    os: `${type()} ${machine()}`,
  },
  date: new Date().toISOString(),
  durationSeconds: 0,
  rows: [],
}
print(`etcd-server ${version} on Node.js ${result.versions.node}, etcd ${PEER.version}`)
print(
  `${result.machine.cores} x ${result.machine.cpu}. A ratio above 1 means that ours is better.\n`,
)

// Written after every row, so that an interrupted run keeps its results.
const runFile = scratchFile('result.json')
for (const row of rows) {
  const measured = await measureRow(row)
  printRow(measured)
  result.rows.push(measured)
  result.durationSeconds = Math.round(process.uptime())
  writeFileSync(runFile, `${JSON.stringify(result, null, 2)}\n`)
}

const failures = result.rows.filter(({ failure }) => failure !== undefined).length
const isPublished = isPublishable && failures < rows.length
if (isPublished) {
  mkdirSync(dirname(PUBLISHED_FILE), { recursive: true })
  copyFileSync(runFile, PUBLISHED_FILE)
}
print(
  `\nWrote ${relative('.', isPublished ? PUBLISHED_FILE : runFile)} after ${result.durationSeconds} s.`,
)
if (failures > 0) fail(`${failures} of ${rows.length} rows failed`)
