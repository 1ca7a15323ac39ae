import { writeFileSync } from 'node:fs'

/**
 * A vitest reporter that saves what the summary needs and the JSON report omits. With
 * `--outputFile.json=FILE`, it writes the unhandled errors to `FILE.unhandled`. It also copies the
 * diffs of failed assertions to each test's `meta`, which the JSON report includes.
 */
export default class UnhandledReporter {
  #path = ''

  /** @param {{ config: { outputFile: { json: string } } }} vitest */
  onInit({ config }) {
    this.#path = `${config.outputFile.json}.unhandled`
  }

  /** @param {import('vitest/node').TestCase} test */
  onTestCaseResult(test) {
    const diffs = test.result().errors?.flatMap(({ diff }) => diff ?? []) ?? []
    if (diffs.length > 0) Object.assign(test.meta(), { diff: diffs.join('\n') })
  }

  /**
   * @param {unknown} _modules
   * @param {readonly Record<string, string | undefined>[]} errors
   */
  onTestRunEnd(_modules, errors) {
    const saved = errors.map((error) => ({
      file: error.VITEST_TEST_PATH,
      test: error.VITEST_TEST_NAME,
      message: String(error.stack || error.message),
    }))
    writeFileSync(this.#path, JSON.stringify(saved))
  }
}
