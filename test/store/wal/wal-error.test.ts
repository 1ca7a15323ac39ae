// Goal: a WAL error has etcd's message, and gives the location of the corruption. Method: examples.
import { expect, test } from 'vitest'
import { WalError } from '../../../src/store/wal/wal-error.js'

test('an error has the text of its code, and a cause only when it was given one', () => {
  const error = new WalError('TORN')
  expect([error.name, error.code, error.message]).toEqual(['WalError', 'TORN', 'unexpected EOF'])
  expect('cause' in error).toBe(false)
})

test('a corruption error names file and offset, and keeps code and cause', () => {
  const cause = new Error('why')
  const error = new WalError('BAD_RECORD', { message: 'bad', cause }).at('wal/0.wal', 24)
  expect([error.code, error.cause]).toEqual(['BAD_RECORD', cause])
  expect(error.message).toBe('bad (wal/0.wal at offset 24)')
})
