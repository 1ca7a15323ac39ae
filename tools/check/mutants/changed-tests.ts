/**
 * A vitest runner that repeats each test once per mutant it covers, in the same process, so that a
 * mutant costs only the test's run time. `MUTANTS_PLAN` names the file with the mutants to try.
 * `MUTANTS_JOURNAL` names the file to which each outcome is appended immediately, so that a mutant
 * that hangs or kills the process loses no other results.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { type RunnerTestCase, type RunnerTestFile, TestRunner } from 'vitest'

/**
 * A mutant counts as an infinite loop when its code runs this many times more often than without
 * it.
 */
const HITS_MAX = 100
const FEW_HITS = 1000
/** A process whose event loop was busy for more than this share of a test was slow, not waiting. */
const WAITING_BUSY_SHARE_MAX = 0.5

type Hits = Record<string, number>
/**
 * The global state through which Stryker's instrumented code selects mutants and reports coverage.
 */
interface Switches {
  activeMutant?: string | undefined
  currentTestId?: string | undefined
  hitCount?: number | undefined
  hitLimit?: number | undefined
  mutantCoverage?: { readonly static: Hits; readonly perTest: Record<string, Hits> }
}
interface Plan {
  /** Absent in the first run, which runs each test once and records the mutants that it covers. */
  readonly tests?: Record<string, readonly Readonly<{ change: string; hits: number }>[]>
  /**
   * A mutant whose test failed in a state that an earlier mutant may have corrupted. It runs first
   * this time.
   */
  readonly again?: string
}

const world = globalThis as { __stryker__?: Switches }
world.__stryker__ ??= {}
const switches = world.__stryker__
const plan = JSON.parse(readFileSync(process.env.MUTANTS_PLAN ?? '', 'utf8')) as Plan
const journal = process.env.MUTANTS_JOURNAL ?? ''
const noticed = new Set<string>()
appendFileSync(journal, `process ${process.pid}\n`)

/**
 * How a test failed. `slow` does not kill the mutant, because a busy machine has the same effect.
 */
type Failure = 'failed' | 'endless' | 'waiting' | 'slow'

function note(outcome: string, change: string, test: string, failure: Failure | '' = ''): void {
  appendFileSync(journal, `${outcome} ${change} ${test} ${failure}\n`)
}

export default class ChangedTests extends TestRunner {
  /** The remaining mutants for the current test; the last one runs next. */
  #left: { readonly change: string; readonly hits: number }[] = []
  #active: string | undefined
  /**
   * The mutant with which the test just failed. The next repetition checks that the test still
   * passes without it.
   */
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
    // Vitest compares this with the number of each repetition, so it repeats until no mutant is
    // left.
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
    // A mutant has left state behind in which the test always fails. Continue in a new process.
    if (hasFailed) process.kill(process.pid, 'SIGKILL')
  }

  override onAfterRunFiles(files?: RunnerTestFile[]): void {
    super.onAfterRunFiles()
    if (plan.tests !== undefined || files === undefined) return
    writeFileSync(`${journal}.hits`, JSON.stringify(switches.mutantCoverage ?? {}))
  }
}
