// Goal: the records of a WAL give the terms of the log that they mean. Method: short sequences of
// entries (`index/term`) and snapshots (`s index/term`).
import { expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/ids.js'
import { LogTerms } from '../../../src/member/catch-up/log-terms.js'

function termsAfter(records: string): LogTerms {
  const terms = new LogTerms(1)
  for (const record of records.split(' ')) {
    const [index = 0, inTerm = 0] = record.replace('s', '').split('/').map(Number)
    const position = { index: logIndex(index), term: term(inTerm) }
    if (record.startsWith('s')) terms.addSnapshot(position)
    else terms.addEntry(position)
  }
  return terms
}

test.each([
  ['appended entries', '2/2 3/2 4/3', '-2233'],
  ['overwritten entries', '2/2 3/2 4/3 3/4', '-2444'],
  ['entries overwritten from before the first', '2/2 3/2 1/3', '33333'],
  ['a local snapshot', '2/2 3/2 s2/2 4/3', '-2233'],
  ['a local snapshot before the first entry', 's1/2 2/2 3/3', '-2333'],
  ['a snapshot beyond the log', '2/2 s4/2 5/3', '---23'],
  ['a snapshot that conflicts with the log', '2/2 3/2 4/2 s3/3 4/4', '--344'],
  ['a received snapshot that a crash discarded', '2/2 s5/3 3/3', '--333'],
  ['a gap', '2/2 4/2', '---22'],
])('the terms of entries 1 to 5 after %s', (_, records, expected) => {
  const terms = termsAfter(records)
  expect([1, 2, 3, 4, 5].map((at) => terms.termAt(logIndex(at)) ?? '-').join('')).toBe(expected)
})

test('a conflict skips all later terms, down to the first unknown entry', () => {
  const terms = termsAfter('2/2 3/4 4/4 5/5')
  const found = [5, 4, 3, 1].map((ofTerm) => terms.findConflictByTerm(logIndex(5), term(ofTerm)))
  expect(found).toEqual([5, 4, 2, 1])
  expect(terms.findConflictByTerm(logIndex(3), term(4))).toBe(3)
})
