/** Tries changes one after the other: each runs the tests that come to it, until one of them fails. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** A process that computes for so long and notes nothing is in a loop that the change made endless. */
const SILENT_MS_MAX = 20_000
const LOOK_MS = 2000
/** What a test may take: on a busy machine far more than it took alone. */
const TEST_MS_MAX = 10_000
const TIMES_SLOWER_MAX = 20
const HOUR_MS = 3_600_000
/** The kernel counts a process' time in hundredths of a second. */
const TICK_MS = 10
const INTERRUPTS = ['SIGINT', 'SIGTERM']
const VITEST = 'node_modules/vitest/vitest.mjs'

/** One folder's tests with its changes in place. */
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

  /** Which changes each test reaches, the quickest tests first; and those that run when a module is loaded. */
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

  /** How a test noticed each of `changes`, by id; and the ids with which a test ran out of time while it computed. */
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

  /** Runs what is left of a batch of tests until nothing is: a process may end, or be ended, before. */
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
      // What ran last and has no outcome has ended the process, or would never have ended itself.
      const [outcome, change] = outcomes.at(-1)
      if (outcome === 'run') noticed.set(change, 'ended')
    }
  }

  /** What the tests noted, behind a first line with the id of their process. */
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
      const nowMs = computedMs(this.#worker())
      if (size !== written) [written, sinceMs] = [size, nowMs]
      // The whole group: the tests run in a child of its own.
      if (nowMs - sinceMs > SILENT_MS_MAX) process.kill(-child.pid, 'SIGKILL')
    }, LOOK_MS)
    // The tests have a group of their own, which a signal to this one does not reach.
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

/** How long a process has computed: on a busy machine that is less than the time that passed. */
function computedMs(pid) {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ')
    return (Number(fields[11]) + Number(fields[12])) * TICK_MS
  } catch {
    return 0 // It has just ended.
  }
}
