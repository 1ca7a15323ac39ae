/**
 * Runs each test again for every change that it can notice, in the process that has everything loaded: a run then costs what
 * the test does. `MUTANTS_PLAN` names the file that says what to do, `MUTANTS_JOURNAL` the one where each outcome is noted at once,
 * so that a change that never ends, or ends the process, costs only itself.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { type RunnerTestCase, type RunnerTestFile, TestRunner } from 'vitest'

/** How often a change may run through its code, for each time that the test does so without it. */
const HITS_MAX = 100
const FEW_HITS = 1000
/** A process whose event loop was busy for more than this share of a test was slow, not waiting. */
const WAITING_BUSY_SHARE_MAX = 0.5

type Hits = Record<string, number>
/** What the changed sources read and write. */
interface Switches {
  activeMutant?: string | undefined
  currentTestId?: string | undefined
  hitCount?: number | undefined
  hitLimit?: number | undefined
  mutantCoverage?: { readonly static: Hits; readonly perTest: Record<string, Hits> }
}
interface Plan {
  /** Absent at first: then each test runs once, and the changes that it reaches are noted. */
  readonly tests?: Record<string, readonly Readonly<{ change: string; hits: number }>[]>
  /** A change whose test failed in a state that an earlier change may have spoilt. It comes first now. */
  readonly again?: string
}

const world = globalThis as { __stryker__?: Switches }
world.__stryker__ ??= {}
const switches = world.__stryker__
const plan = JSON.parse(readFileSync(process.env.MUTANTS_PLAN ?? '', 'utf8')) as Plan
const journal = process.env.MUTANTS_JOURNAL ?? ''
const noticed = new Set<string>()
appendFileSync(journal, `process ${process.pid}\n`)

/** How a test failed. `slow` says nothing about the change: a busy machine does the same. */
type Failure = 'failed' | 'endless' | 'waiting' | 'slow'

function note(outcome: string, change: string, test: string, failure: Failure | '' = ''): void {
  appendFileSync(journal, `${outcome} ${change} ${test} ${failure}\n`)
}

export default class ChangedTests extends TestRunner {
  /** What is left for the current test, the next one last. */
  #left: { readonly change: string; readonly hits: number }[] = []
  #active: string | undefined
  /** The test failed with it. The next repetition shows whether it still passes without. */
  #suspect: string | undefined
  #failure: Failure = 'failed'
  #started = 0
  #loopBefore = performance.eventLoopUtilization()

  override async onBeforeRunTask(test: RunnerTestCase): Promise<void> {
    await super.onBeforeRunTask(test)
    if (plan.tests === undefined || test.mode !== 'run') return
    this.#left = (plan.tests[test.id] ?? []).filter(({ change }) => !noticed.has(change))
    if (this.#left.length === 0) {
      test.mode = 'skip'
      return
    }
    // Vitest compares this with the number of each repetition: it goes on until nothing is left.
    const untilDone = {
      valueOf: () => (this.#left.length > 0 || this.#suspect !== undefined ? Infinity : -1),
    }
    Object.assign(test, { repeats: untilDone })
  }

  override onBeforeTryTask(test: RunnerTestCase): void {
    super.onBeforeTryTask(test)
    if (plan.tests === undefined) {
      switches.currentTestId = test.id
      this.#started = performance.now()
      return
    }
    const next = this.#suspect === undefined ? this.#left.pop() : undefined
    this.#active = next?.change
    switches.activeMutant = next?.change
    this.#loopBefore = performance.eventLoopUtilization()
    switches.hitCount = 0
    switches.hitLimit = (next?.hits ?? 0) * HITS_MAX + FEW_HITS
    if (next !== undefined) note('run', next.change, test.id)
  }

  onAfterRetryTask(test: RunnerTestCase): void {
    if (plan.tests === undefined) {
      switches.currentTestId = undefined
      note('took', (performance.now() - this.#started).toFixed(1), test.id)
      return
    }
    switches.activeMutant = undefined
    const hasFailed = test.result?.state === 'fail'
    const failure = hasFailed ? this.#failureOf(test) : undefined
    Object.assign(test, { result: { ...test.result, state: 'pass', errors: undefined } })
    if (this.#active === undefined) this.#endProof(test, hasFailed)
    else if (failure === undefined || failure === 'slow') {
      note('passed', this.#active, test.id, failure)
    } else {
      this.#suspect = this.#active
      this.#failure = failure
      if (this.#active === plan.again) note('noticed', this.#active, test.id, failure)
    }
  }

  #failureOf(test: RunnerTestCase): Failure {
    const messages = (test.result?.errors ?? []).map(({ message }) => String(message))
    if (messages.some((message) => message.includes('Hit count limit reached'))) return 'endless'
    if (!/^(Test|Hook) timed out/.test(messages[0] ?? '')) return 'failed'
    const { utilization } = performance.eventLoopUtilization(this.#loopBefore)
    return utilization > WAITING_BUSY_SHARE_MAX ? 'slow' : 'waiting'
  }

  #endProof(test: RunnerTestCase, hasFailed: boolean): void {
    const suspect = this.#suspect ?? ''
    this.#suspect = undefined
    noticed.add(suspect)
    note(hasFailed ? 'spoilt' : 'noticed', suspect, test.id, this.#failure)
    // Some change has left a state in which the test always fails: on with a new process.
    if (hasFailed) process.kill(process.pid, 'SIGKILL')
  }

  override onAfterRunFiles(files?: RunnerTestFile[]): void {
    super.onAfterRunFiles()
    if (plan.tests !== undefined || files === undefined) return
    writeFileSync(`${journal}.hits`, JSON.stringify(switches.mutantCoverage ?? {}))
  }
}
