// Goal: the fault test's checker accepts correct histories and rejects each kind of wrong one. Method: short histories
// with at most one mistake.
import { expect, test } from 'vitest'
import { encodeValue, nameOfValue, PADDING_BYTES_MAX } from '../workload/values.js'
import { History, type Operation } from './history.js'
import type { Request } from './model.js'

const put = (value: string, key = 'k/a'): Request => ({ kind: 'put', key, value, paddingBytes: 0 })
const read = (more: object = {}): Request => ({ kind: 'read', key: 'k/a', ...more })
const remove = (key: string): Request => ({ kind: 'delete', key })
const FIRST = 'k/a=first@2/2/1'

/** A history that starts with one acknowledged put, at revision 2. */
class Story {
  readonly history = new History()

  constructor() {
    this.call(put('first'), 2, '')
    this.event(2, 'first', 1)
  }

  /** Without a revision, the call gets no response. */
  call(request: Request, revision?: number, response = ''): Operation {
    const operation = this.history.begin('member', request)
    if (revision !== undefined) this.history.succeed(operation, { revision, response })
    return operation
  }

  event(modRevision: number, value: string, version: number, key = 'k/a'): void {
    const createRevision = version === 0 ? 0 : modRevision - version + 1
    this.history.observe('watch', modRevision, [
      { key, value, createRevision, modRevision, version },
    ])
  }
}

test('accepts late writes, stale serializable reads and historical reads', () => {
  const story = new Story()
  story.call(put('late'))
  story.call(read(), 2, `count 1: ${FIRST}`)
  expect(story.history.check()).toBe(2)
  story.event(3, 'late', 2)
  story.call(read({ revision: 2 }), 3, `count 1: ${FIRST}`)
  story.call(read({ serializable: true }), 1, 'count 0: ')
  expect(story.history.check()).toBe(2)
})

test('explains a deletion by the narrowest request without a response', () => {
  const story = new Story()
  story.call(remove('k/'))
  story.call(remove('k/a'))
  story.call(put('other', 'k/b'), 4, '')
  story.event(3, '', 0)
  story.event(4, 'other', 1, 'k/b')
  story.event(5, '', 0, 'k/b')
  expect(story.history.check()).toBe(2)
})

const MISTAKES: Readonly<Record<string, (story: Story) => unknown>> = {
  'applied twice': (story) => story.event(3, 'first', 2),
  'no request explains revision 3: k/a=invented': (story) => story.event(3, 'invented', 2),
  'no request explains revision 3: k/a=@': (story) => story.event(3, '', 0),
  'wrong events': (story) => [story.call(put('second')), story.event(3, 'second', 1)],
  'watchers disagree': (story) => story.event(2, 'other', 1),
  'never applied': (story) => story.call(put('lost'), 2, FIRST),
  'but applied at 3': (story) => [story.call(put('second'), 2, FIRST), story.event(3, 'second', 2)],
  'stale response': (story) => story.call(read(), 1, 'count 0: '),
  'wrong response': (story) => story.call(read({ revision: 1 }), 2, `count 1: ${FIRST}`),
  'older than its call': (story) => {
    story.event(3, 'second', 2)
    story.call(read(), 3, 'count 1: k/a=second@2/3/2')
    story.call(put('second'))
  },
  'cannot be read': (story) =>
    story.history.fail(story.call(read({ revision: 2 })), 'required revision has been compacted'),
  'had cancelled before': (story) => {
    const cancelled = story.call(put('cancelled'))
    story.call(put('next'), 3, FIRST).predecessor = cancelled
    story.event(3, 'next', 2)
    story.event(4, 'cancelled', 3)
  },
}

test.each(Object.entries(MISTAKES))('rejects: %s', (message, makeMistake) => {
  const story = new Story()
  makeMistake(story)
  expect(() => story.history.check()).toThrow(message)
})

test('a value loses its name if it is truncated or one bit changes', () => {
  const value = encodeValue('v1', PADDING_BYTES_MAX)
  expect(nameOfValue(value)).toBe('v1')
  expect(nameOfValue(value.subarray(0, -1))).toMatch(/^CORRUPT/)
  value.writeUInt8(value.readUInt8(1_000_000) ^ 1, 1_000_000)
  expect(nameOfValue(value)).toMatch(/^CORRUPT/)
})
