// Goal: a member exits with the npx process that started it, but not when npx runs another program.
// Method: the environment variables that npm sets in each case.
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'

const { isStartedByNpx } = createRequire(import.meta.url)('../../bin/npx-parent.js') as {
  isStartedByNpx(environment: Readonly<Record<string, string>>): boolean
}

test.each([
  [{ npm_lifecycle_event: 'npx', npm_lifecycle_script: 'etcd' }, true],
  [{ npm_lifecycle_event: 'npx', npm_lifecycle_script: '"etcd" --name one' }, true],
  [{ npm_lifecycle_event: 'npx', npm_lifecycle_script: 'vitest' }, false],
  [{ npm_lifecycle_event: 'npx', npm_lifecycle_script: 'foreman start' }, false],
  [{ npm_lifecycle_event: 'start', npm_lifecycle_script: 'exec node bin/etcd' }, false],
  [{}, false],
])('%j: %s', (environment, isStarted) => {
  expect(isStartedByNpx(environment)).toBe(isStarted)
})
