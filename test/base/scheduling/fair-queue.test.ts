// Goal: however much one client wants, each of the others waits for one turn of it. Method: turns are taken by hand.
import { expect, test } from 'vitest'
import { FairQueue, NO_CLIENT } from '../../../src/base/scheduling/fair-queue.js'

const cost = (item: string): number => item.length
const drain = (turns: FairQueue<string>, costMax: number): string => {
  const taken: string[] = []
  while (turns.count > 0) taken.push(turns.take(cost, costMax).join('+'))
  return taken.join(' ')
}

test('clients take turns, and what one has stays in order', () => {
  const turns = new FairQueue<string>()
  for (const item of ['a1', 'a2', 'a3', 'a4']) turns.add('a', item)
  turns.add('b', 'b1')
  for (const item of ['c1', 'c2']) turns.add('c', item)
  expect(turns.count).toBe(7)
  expect(turns.take(cost, 0)).toEqual(['a1'])
  turns.add('d', 'd1')
  expect(drain(turns, 0)).toBe('b1 c1 a2 d1 c2 a3 a4')
  expect(turns.take(cost, 0)).toEqual([])
})

test('a turn has as many small items as cost no more than a large one', () => {
  const turns = new FairQueue<string>()
  for (const item of ['a', 'a', 'a', 'a']) turns.add('a', item)
  for (const item of ['bbbbb', 'b']) turns.add('b', item)
  expect(drain(turns, 3)).toBe('a+a+a bbbbb a b')
})

test('what is of no client comes first, and what was given up does not come', () => {
  const turns = new FairQueue<string>()
  for (const client of ['a', 'b', NO_CLIENT])
    for (const at of [1, 2]) turns.add(client, `${client}${at}`)
  expect(turns.take(cost, 0)).toEqual(['1'])
  expect(turns.drop((item) => !item.endsWith('1'))).toEqual(['a1', 'b1'])
  expect(drain(turns, 0)).toBe('2 a2 b2')
})

test('a client that never runs dry keeps nothing of what it had', () => {
  const turns = new FairQueue<number>()
  let next = 0
  for (; next < 10; next++) turns.add('a', next)
  for (let taken = 0; taken < 5000; taken++) {
    expect(turns.take(() => 1, 0)).toEqual([taken])
    turns.add('a', next++)
  }
  expect(turns.count).toBe(10)
})
