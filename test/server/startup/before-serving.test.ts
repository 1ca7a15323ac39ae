// Goal: startup rejects v2 keys that the --v2-deprecation stage would hide, and defragments a
// backend with enough free space. Method: a mock member with a v2 store, sizes and defragmentation.
import { expect, test } from 'vitest'
import type { ServerConfig } from '../../../src/config/server-config.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { BootstrapError } from '../../../src/server/lifecycle/bootstrap-error.js'
import { checkV2Content, maybeDefragment } from '../../../src/server/startup/before-serving.js'

const MIB = 1024 ** 2

interface Given {
  readonly keys?: readonly string[]
  readonly sizeBytes?: number
  readonly inUseBytes?: number
  readonly stage?: ServerConfig['v2Deprecation']
  readonly threshold?: number
  readonly hasSnapshot?: boolean
}

/** The logged messages and actions, or the reason for the rejection. */
async function prepared(given: Given): Promise<readonly string[] | string> {
  const { keys = [], sizeBytes = 0, inUseBytes = 0, stage = 'not-yet', threshold = 0 } = given
  const { hasSnapshot = true } = given
  const v2 = new V2Store()
  for (const path of keys) v2.set({ path, nowMs: 0, value: 'x', isDirectory: false })
  const log: string[] = []
  const tell = (message: string): void => void log.push(message)
  const member = {
    state: { v2 },
    backend: { sizeBytes, inUseBytes },
    defragment: (done: (failure: undefined) => void) => {
      log.push('defragmented')
      done(undefined)
    },
  }
  const config = { v2Deprecation: stage, bootstrapDefragmentationBytes: threshold }
  const logged = { info: tell, warn: tell }
  try {
    await maybeDefragment(member, config, logged)
    checkV2Content(member, config, logged, hasSnapshot)
    return log
  } catch (error) {
    return error instanceof BootstrapError ? error.message : String(error)
  }
}

test('write-only rejects v2 keys', async () => {
  expect(await prepared({ stage: 'write-only', keys: ['/1/a'] })).toBe(
    'detected disallowed custom content in v2store for stage --v2-deprecation=write-only',
  )
  expect(await prepared({ stage: 'write-only', keys: ['/1/a'], hasSnapshot: false })).toBe(
    'detected disallowed v2 WAL for stage --v2-deprecation=write-only',
  )
  expect(await prepared({ stage: 'write-only', keys: ['/0/version'] })).toEqual([])
})

test('write-only rejects a hidden v2 key, and names it', async () => {
  expect(await prepared({ stage: 'write-only', keys: ['/1/_app/token'] })).toContain(
    'write-only: the v2 key "/_app" is hidden from listings',
  )
})

test('v2 keys cause no message by default, and a warning with write-only-skip-check', async () => {
  expect(await prepared({ keys: ['/1/a'] })).toEqual([])
  expect(await prepared({ stage: 'write-only-skip-check', keys: ['/1/a'] })).toEqual([
    expect.stringContaining('validation check is being bypassed'),
  ])
})

test('the backend is defragmented only if a threshold is set and reached', async () => {
  const sizes = { sizeBytes: 5 * MIB, inUseBytes: 3 * MIB }
  expect(await prepared(sizes)).toEqual([])
  expect(await prepared({ ...sizes, threshold: 2 * MIB + 1 })).toEqual(['Skipping defragmentation'])
  expect(await prepared({ ...sizes, threshold: 2 * MIB })).toEqual(['defragmented'])
})
