// Goal: a chain finds, lists and drops the revisions of a key in few steps at any length. Method:
// chains with known revisions; a step is one access to a link.
import { describe, expect, test, vi } from 'vitest'
import { RevisionChains } from '../../../../src/core/mvcc/key-index/revision-chains.js'

/** Revisions as `main.sub`, oldest first; a tombstone has the suffix `t`. */
function chainOf(revisions: string) {
  const chains = new RevisionChains()
  let head = 0
  for (const one of revisions.split(' ')) {
    const [main = 0, sub = 0] = one.replace('t', '').split('.').map(Number)
    head = chains.push(head, main, sub, one.endsWith('t'))
  }
  const show = (link: number): string =>
    `${chains.main(link)}.${chains.sub(link)}${chains.isTombstone(link) ? 't' : ''}`
  const showAll = (from: number): string =>
    from === 0 ? '' : `${showAll(chains.previous(from))} ${show(from)}`.trim()
  return { chains, head, show, showAll }
}

test('links beyond the first 32,768 keep all their fields', () => {
  const chains = new RevisionChains()
  let head = 0
  for (let at = 1; at <= 40_000; at++) {
    head = chains.push(head, 2 ** 33 + at, at, at % 2 === 0)
    chains.setRowBytes(head, at + 7)
  }
  for (const at of [1, 32_767, 32_768, 32_769, 40_000]) {
    const link = chains.find(head, 2 ** 33 + at)
    expect(chains.revisionsOf([link])).toEqual({ mains: [2 ** 33 + at], subs: [at] })
    expect([chains.isTombstone(link), chains.rowBytes(link)]).toEqual([at % 2 === 0, at + 7])
  }
})

describe('in a chain of 4,000 revisions', () => {
  const long = () => chainOf(Array.from({ length: 4000 }, (_, at) => `${at + 1}.0`).join(' '))

  test('a lookup takes a few dozen steps, also after a truncation', () => {
    const { chains, head } = long()
    const looks = vi.spyOn(chains, 'main')
    for (const oldest of [1, 1000]) {
      chains.truncate(head, { main: oldest, keepsTombstone: true }, () => undefined)
      for (const main of [oldest, 1023, 1024, 2500, 3999]) {
        looks.mockClear()
        const link = chains.find(head, main)
        expect(looks.mock.calls.length).toBeLessThan(70)
        expect(chains.main(link)).toBe(main)
      }
    }
  })
})

test.each([
  [1, true, '2.0 3.0 4.1t 6.0 7.0t', ''],
  [2, true, '2.0 3.0 4.1t 6.0 7.0t', ''],
  [3, true, '3.0 4.1t 6.0 7.0t', '2.0'],
  [4, true, '4.1t 6.0 7.0t', '3.0 2.0'],
  [4, false, '6.0 7.0t', '4.1t 3.0 2.0'],
  [5, true, '6.0 7.0t', '4.1t 3.0 2.0'],
  [8, true, '', '7.0t 6.0 4.1t 3.0 2.0'],
])('truncating at %i (keeping its tombstone: %s) leaves "%s"', (main, keepsTombstone, left, dropped) => {
  const { chains, head, show, showAll } = chainOf('2.0 3.0 4.1t 6.0 7.0t')
  const gone: string[] = []
  const rest = chains.truncate(head, { main, keepsTombstone }, (link) => gone.push(show(link)))
  expect([showAll(rest), gone.join(' '), chains.count]).toEqual([left, dropped, 5 - gone.length])
})

test('a truncation that drops nothing does not walk the chain', () => {
  const { chains, head } = chainOf('5.0 6.0 7.0 8.0 9.0')
  const steps = vi.spyOn(chains, 'previous')
  for (const main of [4, 5]) chains.truncate(head, { main, keepsTombstone: true }, () => undefined)
  expect(steps.mock.calls.length).toBeLessThanOrEqual(1)
})

test('dropped links are reused before new ones are allocated', () => {
  const { chains, head } = chainOf('2.0 3.0 4.0')
  const gone: number[] = []
  chains.truncate(head, { main: 4, keepsTombstone: true }, (link) => gone.push(link))
  const taken = [5, 6, 7].map((main) => chains.push(0, main, 0, false))
  expect(taken.sort()).toEqual([...gone, head + 1].sort())
})

test('limited truncations remove the oldest links, and lookups stay correct and short', () => {
  const chains = new RevisionChains()
  let [head, oldest, newest, steps] = [0, 1, 0, 0]
  const mainOf = chains.main.bind(chains)
  chains.main = (link) => {
    steps++
    return mainOf(link)
  }
  for (let round = 0; round < 300; round++) {
    for (let count = 0; count < 30; count++) head = chains.push(head, ++newest, 0, false)
    const linksMax = 1 + (round % 23)
    const removed: number[] = []
    chains.truncate(head, { main: newest, keepsTombstone: true, linksMax }, (link) =>
      removed.unshift(mainOf(link)),
    )
    expect(removed).toEqual(Array.from({ length: linksMax }, () => oldest++))
    expect(chains.find(head, oldest - 1)).toBe(0)
    for (const main of [oldest, (oldest + newest) >> 1]) {
      steps = 0
      expect(mainOf(chains.find(head, main))).toBe(main)
      expect(steps).toBeLessThan(100)
    }
  }
})
