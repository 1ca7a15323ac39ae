import { getEventListeners } from 'node:events'
import { expect, test } from 'vitest'
import { joinSignals, onDeadline } from '../../src/client/deadline.js'

test('a joined signal aborts with the first, unless it was released', () => {
  const [one, other] = [new AbortController(), new AbortController()]
  const sources = [one.signal, undefined, other.signal]
  const held = joinSignals(sources)
  const released = joinSignals(sources)
  released.release()
  other.abort()
  expect([held.signal.aborted, released.signal.aborted]).toEqual([true, false])
  expect(joinSignals(sources).signal.aborted).toBe(true)
})

test('calls leak no listener or reference in a long-lived signal', () => {
  const [one, other] = [new AbortController().signal, new AbortController().signal]
  for (let at = 0; at < 20; at += 1) joinSignals([one, other]).release()
  expect(getEventListeners(one, 'abort')).toHaveLength(1)
  // AbortSignal.any keeps a reference for each signal that it made in such a field.
  const kept = Object.getOwnPropertySymbols(one).filter((name) => /Dependant/.test(String(name)))
  for (const name of kept) {
    expect((one as unknown as Record<symbol, Set<unknown> | undefined>)[name]?.size ?? 0).toBe(0)
  }
})

test('many calls with one signal share one listener', () => {
  const source = new AbortController()
  const deadline = { untilMs: Number.POSITIVE_INFINITY, signal: source.signal }
  const ended: string[] = []
  const releases = ['a', 'b', 'c'].map((name) => onDeadline(deadline, () => ended.push(name)))
  expect(getEventListeners(source.signal, 'abort')).toHaveLength(1)
  releases[1]?.()
  source.abort()
  expect(ended).toEqual(['a', 'c'])
})
