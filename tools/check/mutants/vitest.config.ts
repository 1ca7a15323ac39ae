import { existsSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const sandbox = process.env.MUTANTS_SANDBOX ?? ''

/** The unit tests of one folder with all its changes in place, as `npm run mutants` runs them. */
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
    // One trial starts many processes. The sandbox is made anew for each trial, and this with it.
    experimental: { fsModuleCache: true, fsModuleCachePath: join(sandbox, 'transformed') },
    runner: fileURLToPath(new URL('changed-tests.ts', import.meta.url)),
    include: [`test/${process.env.MUTANTS_FOLDER}/**/*.test.ts`],
    reporters: [['default', { summary: false }]],
  },
})
