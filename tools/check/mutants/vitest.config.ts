import { existsSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const sandbox = process.env.MUTANTS_SANDBOX ?? ''

/** Runs the unit tests of one directory against its instrumented sources, for `npm run release-check -- mutants`. */
export default defineConfig({
  root,
  plugins: [
    {
      name: 'changed-sources',
      enforce: 'pre',
      load(id) {
        const changed = join(sandbox, relative(root, id))
        return existsSync(changed) ? readFileSync(changed, 'utf8') : undefined
      },
    },
  ],
  resolve: {
    alias: [
      {
        find: /^fast-check$/,
        replacement: fileURLToPath(new URL('../../../test/support/fast-check.ts', import.meta.url)),
      },
    ],
  },
  test: {
    environment: 'node',
    env: { EXAMPLES: 'few', TEST_SEED: '1' },
    isolate: false,
    maxWorkers: 1,
    // A trial starts many processes. The cache is in the sandbox, which each trial recreates.
    experimental: { fsModuleCache: true, fsModuleCachePath: join(sandbox, 'transformed') },
    runner: fileURLToPath(new URL('changed-tests.ts', import.meta.url)),
    include: [`test/${process.env.MUTANTS_FOLDER}/**/*.test.ts`],
    reporters: [['default', { summary: false }]],
  },
})
