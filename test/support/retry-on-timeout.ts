/**
 * The vitest runner of the suites that start real processes. It retries a test once if it failed only with a
 * ProcessTimeoutError (test/suites/interop/support/process-timeout.ts).
 *
 * A `retry.condition` in the configuration cannot express this: it sees only the message of the last error, so a failed
 * assertion followed by a timeout in `afterEach` would be retried. Vitest's own test timeout is not retried either, because the
 * test may be waiting for a lost event, and its first attempt would keep running during the second.
 */
import { type RunnerTask, TestRunner } from 'vitest'

export default class RetryOnTimeout extends TestRunner {
  override async onBeforeRunTask(test: RunnerTask): Promise<void> {
    const condition = (): boolean => {
      const errors = test.result?.errors ?? []
      if (!errors.every(({ name }) => name === 'ProcessTimeoutError')) return false
      // The JSON report includes `meta`; tools/ci/summary.mjs lists the retried tests from it.
      Object.assign(test.meta, { retriedAfter: errors[0]?.message })
      return true
    }
    test.retry = { count: 1, condition }
    await super.onBeforeRunTask(test)
  }
}
