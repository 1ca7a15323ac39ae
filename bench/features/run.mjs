/** `npm run bench:features`. docs/reference/benchmarks.md describes the method. */
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { COMPARISON_OPTIONS, fail, measureAll, serversOf } from '../lib/comparison.mjs'
import { buildGoProgram } from '../lib/go-program.mjs'
import { GROUPS } from './groups.mjs'
import { printReport } from './report.mjs'
import { loadResults, saveResult } from './result-files.mjs'
import { Trial } from './trial.mjs'

/** Below this size, some rows would have too few keys for their checks. */
const SIZE_MIN = 0.01
const GROUP_NAMES = Object.keys(GROUPS)

const options = parseCommandLine({
  description:
    'Compares this server, its proxies, tools and client with etcd, feature by feature. Needs a ' +
    "build, Go, openssl, and Debian's etcd for the v2 API. BENCH_PEER names another program to " +
    'compare with, whose etcdctl and etcdutl must be in the same directory.',
  usage: '[groups..]',
  positionals: {
    groups: {
      type: 'string',
      choices: GROUP_NAMES,
      default: GROUP_NAMES,
      describe: 'the groups of rows to run, each on new processes',
    },
  },
  options: {
    ...COMPARISON_OPTIONS,
    size: { type: 'number', default: 1, describe: 'factor for the input of each row' },
    seed: { type: 'number', default: 1, describe: 'draws keys, value sizes and value contents' },
    passes: {
      type: 'number',
      default: 2,
      describe: 'runs of the rows on one server process; the last counts as warm',
    },
    save: { type: 'string', describe: 'write the result of each group to this directory' },
    report: { type: 'string', describe: 'run nothing, and print the results in this directory' },
  },
})

/** Measures the selected groups, and returns the result of each that had no failed trial. */
async function measureGroups() {
  const { size, seed, passes, rounds, only = '' } = options
  if (size < SIZE_MIN) fail(`--size must be at least ${SIZE_MIN}`)
  if (!Number.isSafeInteger(seed) || seed < 0) fail('--seed must be a whole number, 0 or more')
  if (!Number.isSafeInteger(passes) || passes < 1)
    fail('--passes must be a whole number, 1 or more')
  const generator = buildGoProgram('features/load')
  const selection = new RegExp(only, 'i')
  const settings = { size, seed, passes, rounds, only, node: process.versions.node }
  const workloads = options.groups.map((title) => ({
    title,
    servers: serversOf(options, GROUPS[title].peer),
    measure: (kind) =>
      new Trial(kind, { generator, size, seed, passes, selection }).run(GROUPS[title].run),
  }))
  const measured = []
  for await (const { title, servers, results } of measureAll(workloads, { rounds })) {
    if (results.flat().includes(undefined)) {
      process.stdout.write(`The group ${title} failed, and is missing from these results.\n`)
      continue
    }
    if (Object.keys(results[0][0]).length === 0) continue
    const result = {
      group: title,
      settings,
      servers: servers.map((server, at) => ({ title: server.title, rounds: results[at] })),
    }
    if (options.save !== undefined) saveResult(options.save, result)
    measured.push(result)
  }
  if (measured.length === 0 && !process.exitCode) fail(`no row matches '${only}'`)
  return measured
}

const results =
  options.report === undefined ? await measureGroups() : loadResults(options.report, options.groups)
if (results.length > 0) printReport(results, GROUP_NAMES)
