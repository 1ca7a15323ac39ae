// Goal: the canonical encoding needs no memory for each part of a split message. Method: the built
// encoder in a process whose heap is smaller than a list of the parts.
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

const WIRE = new URL('../../../dist/wire/', import.meta.url)
const PROGRAM = `
  import { canonicalEncoder } from '${WIRE}canonical.js'
  import { RequestOp } from '${WIRE}rpc.js'
  const merged = canonicalEncoder(RequestOp)(Buffer.alloc(10_000_000, '12030a0161', 'hex'))
  process.stdout.write(Buffer.from(merged).toString('hex'))`

test('an operation in two million parts is merged in a heap of 16 MiB', () => {
  const args = ['--max-old-space-size=16', '--input-type=module', '--eval', PROGRAM]
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe('12030a0161')
})
