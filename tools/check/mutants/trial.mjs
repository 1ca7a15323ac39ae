/** Tries mutants one after another. Each runs the tests that cover it until one of them fails. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** A process that uses this much CPU time without writing to the journal is in an infinite loop. */
const SILENT_MS_MAX = 20_000
const POLL_MS = 2000
/**
 * The test timeout is this plus TIMES_SLOWER_MAX times the slowest test's duration, to allow for a
 * busy machine.
 */
const TEST_MS_MAX = 10_000
const TIMES_SLOWER_MAX = 20
const HOUR_MS = 3_600_000
/** The kernel counts a process' time in hundredths of a second. */
const TICK_MS = 10
const INTERRUPTS = ['SIGINT', 'SIGTERM']
const VITEST = 'node_modules/vitest/vitest.mjs'

/** Runs the tests of one directory against its mutants. */
export class Trial {
  #folder
  #paths
  #env

  constructor(folder, scratch) {
    mkdirSync(scratch, { recursive: true })
    this.#folder = folder
    this.#paths = { plan: join(scratch, 'plan.json'), journal: join(scratch, 'journal.txt') }
    this.#env = {
      ...process.env,
      MUTANTS_FOLDER: folder,
      MUTANTS_SANDBOX: resolve(scratch, 'sandbox'),
      MUTANTS_PLAN: resolve(this.#paths.plan),
      MUTANTS_JOURNAL: resolve(this.#paths.journal),
    }
  }

  /**
   * The mutants that each test covers, fastest tests first, and the mutants that run when a module
   * loads.
   */
  async coverage() {
    rmSync(this.#paths.journal, { force: true })
    const { output, code } = await this.#run({}, HOUR_MS)
    const hits = `${this.#paths.journal}.hits`
    if (code !== 0 || !existsSync(hits)) {
      throw new Error(`the tests of ${this.#folder} fail without any change\n${output}`)
    }
    const { perTest, static: loaded } = JSON.parse(readFileSync(hits, 'utf8'))
    const tookMs = new Map(this.#journal().map(([, ms, test]) => [test, Number(ms)]))
    const tests = Object.entries(perTest).sort(([a], [b]) => tookMs.get(a) - tookMs.get(b))
    return { tests, tookMs, loaded: new Set(Object.keys(loaded)) }
  }

  /**
   * Returns how each killed mutant was detected, by id, and the ids for which a test timed out
   * while it was using the CPU.
   */
  async noticed(changes, { tests, tookMs }) {
    const wanted = new Set(changes.map(({ id }) => id))
    const noticed = new Map()
    const slow = new Set()
    const tried = new Set()
    for (const msMax of [30, 300, Infinity]) {
      const batch = tests.filter(([test]) => tookMs.get(test) <= msMax)
      const slowestMs = Math.max(0, ...batch.map(([test]) => tookMs.get(test)))
      const testMsMax = TEST_MS_MAX + slowestMs * TIMES_SLOWER_MAX
      await this.#tryOn(batch, { wanted, noticed, slow, tried, testMsMax })
    }
    return { noticed, slow }
  }

  /**
   * Runs a batch of tests until every mutant has an outcome, restarting the process whenever it
   * exits or is killed.
   */
  async #tryOn(batch, { wanted, noticed, slow, tried, testMsMax }) {
    let again
    for (;;) {
      const plan = {}
      for (const [test, hits] of batch) {
        const left = Object.entries(hits)
          .filter(([id]) => wanted.has(id) && !noticed.has(id) && !tried.has(`${id} ${test}`))
          .map(([change, count]) => ({ change, hits: count }))
        left.sort((a, b) => Number(a.change === again) - Number(b.change === again))
        if (left.length > 0) plan[test] = left
      }
      if (Object.keys(plan).length === 0) return
      rmSync(this.#paths.journal, { force: true })
      await this.#run({ tests: plan, again }, testMsMax)
      const outcomes = this.#journal()
      if (outcomes.length === 0) throw new Error(`no test of ${this.#folder} ran`)
      again = undefined
      for (const [outcome, change, test, failure] of outcomes) {
        if (failure === 'slow') slow.add(change)
        if (outcome === 'noticed') noticed.set(change, failure)
        else if (outcome === 'passed') tried.add(`${change} ${test}`)
        else if (outcome === 'spoilt' && !noticed.has(change)) again = change
        else if (outcome === 'spoilt') noticed.set(change, 'spoilt')
      }
      // A last mutant without an outcome has crashed or hung the process.
      const [outcome, change] = outcomes.at(-1)
      if (outcome === 'run') noticed.set(change, 'ended')
    }
  }

  /** The outcomes in the journal. Its first line has the id of the test process. */
  #journal() {
    return this.#lines().slice(1)
  }

  #worker() {
    return this.#lines()[0]?.[1]
  }

  #lines() {
    if (!existsSync(this.#paths.journal)) return []
    const lines = readFileSync(this.#paths.journal, 'utf8').trim().split('\n')
    return lines.map((line) => line.split(' '))
  }

  async #run(plan, testMsMax) {
    writeFileSync(this.#paths.plan, JSON.stringify(plan))
    const config = ['--config', 'tools/check/mutants/vitest.config.ts']
    const child = spawn(
      process.execPath,
      [VITEST, 'run', ...config, `--test-timeout=${testMsMax}`],
      {
        env: this.#env,
        detached: true,
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    )
    let output = ''
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        output = `${output}${chunk}`.slice(-4000)
      })
    }
    let [written, sinceMs] = [0, 0]
    const watch = setInterval(() => {
      const { size = 0 } = statSync(this.#paths.journal, { throwIfNoEntry: false }) ?? {}
      const nowMs = cpuTimeMs(this.#worker())
      if (size !== written) [written, sinceMs] = [size, nowMs]
      // Kill the whole process group, because vitest runs the tests in a child process.
      if (nowMs - sinceMs > SILENT_MS_MAX) process.kill(-child.pid, 'SIGKILL')
    }, POLL_MS)
    // The tests are in their own process group, which a signal to this process does not reach.
    const interrupt = (signal) => {
      process.kill(-child.pid, 'SIGKILL')
      process.kill(process.pid, signal)
    }
    for (const signal of INTERRUPTS) process.once(signal, interrupt)
    const [code] = await once(child, 'exit')
    for (const signal of INTERRUPTS) process.off(signal, interrupt)
    clearInterval(watch)
    return { code, output }
  }
}

/** The CPU time of a process, ms. */
function cpuTimeMs(pid) {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ')
    return (Number(fields[11]) + Number(fields[12])) * TICK_MS
  } catch {
    return 0 // The process has just exited.
  }
}
