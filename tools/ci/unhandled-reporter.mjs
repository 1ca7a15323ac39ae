import { writeFileSync } from 'node:fs'

/**
 * A vitest reporter that saves the unhandled errors for the summary, because the JSON report omits
 * them. With `--outputFile.json=FILE`, it writes them to `FILE.unhandled`.
 */
export default class UnhandledReporter {
  #path = ''

  /** @param {{ config: { outputFile: { json: string } } }} vitest */
  onInit({ config }) {
    this.#path = `${config.outputFile.json}.unhandled`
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
