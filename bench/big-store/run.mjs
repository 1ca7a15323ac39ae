/** `npm run bench:store`. docs/reference/benchmarks.md describes the scenarios. */
import { existsSync, mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { buildGoProgram } from '../lib/go-program.mjs'
import { comparisonCells, printTable } from '../lib/medians.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { OURS, PEER } from '../lib/servers.mjs'
import { options } from './options.mjs'
import { memberCountOf, ScenarioRun, valueBytesOf } from './scenario-run.mjs'

/** Disk space of a member for its WAL and snapshot files. */
const WAL_BYTES = 1e9

const print = (line) => process.stdout.write(`${line}\n`)

function fail(message) {
  process.stderr.write(`bench: ${message}\n`)
  process.exit(1)
}

/**
 * An estimate. A backend needs half as much again while its history is reclaimed, a new member
 * needs a whole copy, and etcd's pages are not full.
 */
function diskBytesOf(scenario) {
  const isCopied = scenario === 'return' || (scenario === 'scale' && options.catchUp)
  const copies = memberCountOf(scenario) + (isCopied ? 1 : 0.5)
  return copies * (valueBytesOf(scenario) * (options.etcd ? 1.5 : 1.05) + WAL_BYTES)
}

function checkDiskSpace(directory) {
  const { bavail, bsize } = statfsSync(directory)
  const [needed, free] = [Math.max(...options.scenarios.map(diskBytesOf)), bavail * bsize]
  if (needed <= free) return
  fail(
    `this run needs about ${Math.ceil(needed / 1e9)} GB, but ${directory} has ` +
      `${Math.floor(free / 1e9)} GB free. Lower --gigabytes, or use --directory, --no-etcd or --no-catch-up`,
  )
}

/** `etcd` and `ours` hold the results of each round. */
function printResults(scenario, { etcd, ours }) {
  const steps = new Map([...etcd, ...ours].flat().map((result) => [result.name, result]))
  const rows = [...steps.values()].map(({ name, unit, value }) => {
    const cellsOf = (field, digits) => {
      const valueIn = (results) => results.find((result) => result.name === name)?.[field]
      return comparisonCells(etcd.map(valueIn), ours.map(valueIn), digits)
    }
    const [cpu, disk] = [cellsOf('cpuSeconds', 2), cellsOf('writtenMB', 0)]
    const values = cellsOf('value', value < 100 ? 1 : 0)
    return [`${name} (${unit})`, ...values, ...[cpu, disk].map(pairOf)]
  })
  printTable([scenario, 'etcd', 'ours', 'Ratio', 'Range', 'CPU s', 'MB written'], rows)
}

const pairOf = ([etcd, ours]) => `${etcd} / ${ours}`

if (options.etcd && !existsSync(PEER.command[0]))
  fail('no etcd to compare with: run test/suites/external/etcd.sh .tmp/gobin 3.7, or use --no-etcd')
const directory = resolve(options.directory ?? scratchFile(''), `big-store-${process.pid}`)
const parent = resolve(directory, '..')
mkdirSync(parent, { recursive: true })
checkDiskSpace(parent)
const generator = buildGoProgram('big-store/load')
mkdirSync(directory)
process.on('exit', () => rmSync(directory, { recursive: true, force: true }))

let current
for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, async () => {
    await current?.stop()
    fail(`stopped by ${signal}`)
  })

if (options.etcd) print(`Compared with etcd ${PEER.version}. A ratio above 1 means ours is better.`)
const resultFile = scratchFile('big-store.json')
const measured = {}
for (const scenario of options.scenarios) {
  measured[scenario] = { etcd: [], ours: [] }
  for (let round = 0; round < options.rounds; round++) {
    for (const kind of options.etcd ? [PEER, OURS] : [OURS]) {
      current = new ScenarioRun({ kind, scenario, directory, generator })
      const { results, failure } = await current.run()
      measured[scenario][kind.name].push(results)
      if (failure === undefined) continue
      print(`${scenario} FAILED on ${kind.name}: ${failure.message}`)
      process.exitCode = 1
    }
  }
  printResults(scenario, measured[scenario])
  writeFileSync(resultFile, `${JSON.stringify(measured, null, 2)}\n`)
}
print(`\nWrote ${relative('.', resultFile)}.`)
