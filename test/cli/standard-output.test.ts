import { closeSync, existsSync, openSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import { writeAll } from '../../src/cli/standard-output.js'

test.skipIf(!existsSync('/dev/full'))('output to a full disk ends the process with code 1', () => {
  const full = openSync('/dev/full', 'w')
  const exit = vi.spyOn(process, 'exit').mockImplementation((code) => {
    throw new Error(`exit ${code}`)
  })
  try {
    expect(() => writeAll(full, Buffer.from('value'))).toThrow('exit 1')
  } finally {
    exit.mockRestore()
    closeSync(full)
  }
})
