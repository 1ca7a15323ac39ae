/** Runs suites once each, saves their results so that an interrupted run can resume, and prints one table. */
import { spawn, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { delimiter, join } from 'node:path'
import { changedInput, hashInputs } from './inputs.mjs'
import { runInProcessGroup } from './process-group.mjs'

const USAGE = `usage: npm run release-check                          run every standard suite that has no result for this code
       npm run release-check -- --all                 the same, and the optional suites too
       npm run release-check -- --keep-going          continue after a suite has failed or cannot run
       npm run release-check -- SUITE...              run these suites again
       npm run release-check -- SUITE -- ARGUMENT...  run a suite with its own arguments, and save no result
       npm run release-check -- --restart             discard all results first
       npm run release-check -- --list                describe the suites, judge the results, and run nothing`

const OPTIONS = ['--all', '--keep-going', '--list', '--restart', '--help']

function isPresent(need) {
  if (need === 'root') return process.getuid() === 0
  if (need.includes('/')) return fs.existsSync(need)
  return process.env.PATH.split(delimiter).some((path) => fs.existsSync(join(path, need)))
}

function skipReason({ needs = [] }) {
  const missing = needs.filter((need) => !isPresent(need))
  return missing.length === 0 ? undefined : `needs ${missing.join(', ')}`
}

function currentCommit() {
  const args = ['describe', '--always', '--dirty', '--exclude=*']
  return spawnSync('git', args, { encoding: 'utf8' }).stdout?.trim() || 'unknown'
}

/** `results` has the finished suites by name. `unfinished` has the names given to a run that was interrupted. */
function readState(file) {
  return fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : { results: {} }
}

/** Reads the file again, to keep the results that a run of other suites has saved in the meantime. */
function updateState(file, change) {
  const state = readState(file)
  change(state)
  const temporary = `${file}.${process.pid}`
  fs.writeFileSync(temporary, JSON.stringify(state, undefined, 2), { flush: true })
  fs.renameSync(temporary, file)
}

/** Resolves to the suite's result, or to undefined if it was interrupted. */
async function runSuite(
  { name, command, minutes },
  { args, inputs, logFile, showsOutput, signal },
) {
  const commit = currentCommit()
  const startedMs = Date.now()
  console.log(`${name}: started, takes about ${minutes} min, output in ${logFile}`)
  const log = fs.openSync(logFile, 'w')
  // Through the file, so that the suite does not depend on this process to read its output.
  const tail = ['-f', '-n', '+1', '-s', '0.2', `--pid=${process.pid}`, logFile]
  const viewer = showsOutput ? spawn('tail', tail, { stdio: 'inherit' }) : undefined
  const exit = await runInProcessGroup({ command, args, log, signal })
  fs.closeSync(log)
  if (viewer !== undefined) await new Promise((resolve) => setTimeout(resolve, 500))
  viewer?.kill()
  if (signal.aborted && exit !== 0) return undefined
  const outcome = exit === 0 ? 'passed' : 'failed'
  console.log(`${name}: ${outcome}`)
  const note = exit === 0 ? '' : `exited with ${exit}; see ${logFile}`
  return { outcome, seconds: Math.round((Date.now() - startedMs) / 1000), commit, inputs, note }
}

/** Only an optional suite that is not in `names` may be skipped. */
const isRequired = (suite, names) => !suite.isOptional || names.includes(suite.name)

function printDescriptions(suites) {
  const width = Math.max(...suites.map(({ name }) => name.length))
  for (const { name, description = '', isOptional } of suites)
    console.log(`${name.padEnd(width)}  ${isOptional ? 'optional: ' : ''}${description}`)
  console.log()
}

/** Prints the table, and returns the exit code. */
function printTable(suites, results, names) {
  const inputs = hashInputs(suites)
  const rows = suites.map((suite) => {
    const result = results[suite.name]
    const changed = result && changedInput(result, inputs.get(suite.name))
    if (result === undefined || changed !== undefined) {
      const state = result ? `${changed} has changed since ${result.commit}` : 'not run yet'
      const note = skipReason(suite) ?? `${state}; takes about ${suite.minutes} min`
      return [suite.name, isRequired(suite, names) ? 'failed' : 'skipped', '', '', note]
    }
    const { outcome, seconds, commit, note } = result
    return [suite.name, outcome, (seconds / 60).toFixed(1), commit, note]
  })
  const table = [['suite', 'result', 'minutes', 'commit', 'note'], ...rows]
  const widths = table[0].map((_, column) => Math.max(...table.map((row) => row[column].length)))
  for (const row of table) {
    const cells = row.map((cell, column) => cell.padEnd(widths[column]))
    console.log(cells.join('  ').trimEnd())
  }
  const count = (outcome) => rows.filter((row) => row[1] === outcome).length
  console.log(`${count('passed')} passed, ${count('failed')} failed, ${count('skipped')} skipped`)
  return count('failed') === 0 ? 0 : 1
}

/**
 * The groups of suites that run one after another, the shortest first. The heavy suites share one group, and every other suite
 * runs alone, because it has deadlines or rebuilds dist/.
 */
function schedule(suites) {
  const heavy = suites.filter(({ isHeavy }) => isHeavy)
  const groups = [...suites.filter(({ isHeavy }) => !isHeavy).map((suite) => [suite]), heavy]
  const minutesOf = (group) => Math.max(0, ...group.map(({ minutes }) => minutes))
  return groups.sort((a, b) => minutesOf(a) - minutesOf(b))
}

function parseArguments(words, suites) {
  const separator = words.includes('--') ? words.indexOf('--') : words.length
  const own = words.slice(0, separator)
  const args = words.slice(separator + 1)
  const names = own.filter((word) => !OPTIONS.includes(word))
  const unknown = names.find((name) => !suites.some((suite) => suite.name === name))
  let error
  if (unknown !== undefined) error = `unknown suite or option: ${unknown}`
  else if (args.length > 0 && names.length !== 1) error = 'arguments need exactly one suite'
  return { names, args, error, has: (option) => own.includes(option) }
}

/** Runs the command line `words`, with logs and state in `directory`. Resolves to the exit code. */
export async function releaseCheck(allSuites, directory, words) {
  const { names, args, error, has } = parseArguments(words, allSuites)
  if (error !== undefined || has('--help')) {
    if (error !== undefined) console.error(error)
    console.log(`${USAGE}\nsuites: ${allSuites.map(({ name }) => name).join(' ')}`)
    return error === undefined ? 0 : 2
  }
  const suites = allSuites.filter(({ name, isOptional }) =>
    names.length > 0 ? names.includes(name) : has('--all') || !isOptional,
  )
  const stateFile = join(directory, 'state.json')
  if (has('--list')) {
    printDescriptions(names.length > 0 ? suites : allSuites)
    return printTable(suites, readState(stateFile).results, names)
  }

  fs.mkdirSync(directory, { recursive: true })
  if (has('--restart')) fs.rmSync(stateFile, { force: true })
  // A run with arguments may cover only a part of the suite, so it leaves the state and the suite's log alone.
  const isPartial = args.length > 0
  const partialState = { results: {} }
  const update = (change) => (isPartial ? change(partialState) : updateState(stateFile, change))
  const results = () => (isPartial ? partialState : readState(stateFile)).results
  update((state) => {
    if (state.unfinished !== names.join(' ')) for (const name of names) delete state.results[name]
    state.unfinished = names.join(' ')
  })

  const interruption = new AbortController()
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interruption.abort())
  const failure = new AbortController()
  const signal = AbortSignal.any([interruption.signal, failure.signal])
  function stopAt({ name }) {
    if (has('--keep-going') || signal.aborted) return
    if (suites.length > 1) console.log(`Stopping at ${name}. Use --keep-going to run the others.`)
    failure.abort()
  }

  // dist/ was built from this code. After an edit during the run, no later result counts for the edited code.
  const inputs = hashInputs(suites)
  const pending = []
  for (const suite of suites) {
    const result = results()[suite.name]
    if (result !== undefined && changedInput(result, inputs.get(suite.name)) === undefined) {
      if (result.outcome === 'failed') stopAt(suite)
    } else if (skipReason(suite) === undefined) pending.push(suite)
    else if (isRequired(suite, names)) stopAt(suite)
  }

  async function runAndSave(suite) {
    const result = await runSuite(suite, {
      args,
      inputs: inputs.get(suite.name),
      logFile: join(directory, `${suite.name}${isPartial ? '-partial' : ''}.log`),
      showsOutput: suites.length === 1,
      signal,
    })
    if (result) update((state) => Object.assign(state.results, { [suite.name]: result }))
    if (result?.outcome === 'failed') stopAt(suite)
  }
  for (const group of schedule(pending))
    if (!signal.aborted) await Promise.all(group.map(runAndSave))

  const isInterrupted = interruption.signal.aborted
  if (isInterrupted) console.log('Interrupted. Repeat the command to resume.')
  else update((state) => delete state.unfinished)
  const exitCode = printTable(suites, results(), names)
  return isInterrupted ? 130 : exitCode
}
