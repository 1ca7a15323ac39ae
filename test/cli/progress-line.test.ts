// Goal: a terminal shows a progress line only for slow work. Method: standard error is faked as a
// TTY.
import { afterEach, expect, test, vi } from 'vitest'
import { progressLine } from '../../src/cli/progress-line.js'

afterEach(() => vi.restoreAllMocks())

test('fast work prints nothing, and slow work prints a line that is erased at the end', () => {
  const { stderr } = process
  const was = Object.getOwnPropertyDescriptor(stderr, 'isTTY')
  Object.defineProperty(stderr, 'isTTY', { value: true, configurable: true })
  const written: string[] = []
  vi.spyOn(stderr, 'write').mockImplementation((text) => written.push(String(text)) > 0)
  const now = vi.spyOn(performance, 'now').mockReturnValue(5000)
  try {
    const quick = progressLine('reading')
    quick.show(10, 10)
    quick.end()
    expect(written).toEqual([])
    const long = progressLine('reading')
    now.mockReturnValue(6000)
    long.show(5, 10)
    long.end()
    expect(written).toEqual(['\r\x1b[Kreading: 5 B of 10 B, 50 %', '\r\x1b[K'])
  } finally {
    if (was === undefined) Reflect.deleteProperty(stderr, 'isTTY')
    else Object.defineProperty(stderr, 'isTTY', was)
  }
})

test('without a terminal, long work is logged every ten seconds', () => {
  const { stderr } = process
  const was = Object.getOwnPropertyDescriptor(stderr, 'isTTY')
  Object.defineProperty(stderr, 'isTTY', { value: false, configurable: true })
  const written: string[] = []
  vi.spyOn(stderr, 'write').mockImplementation((text) => written.push(String(text)) > 0)
  const now = vi.spyOn(performance, 'now').mockReturnValue(0)
  try {
    const progress = progressLine('reading')
    for (const seconds of [9, 10, 19]) {
      now.mockReturnValue(seconds * 1000)
      progress.show(seconds, 20)
    }
    progress.end()
    expect(written).toEqual([expect.stringMatching(/Z\tinfo\treading: 10 B of 20 B, 50 %\n$/)])
  } finally {
    if (was === undefined) Reflect.deleteProperty(stderr, 'isTTY')
    else Object.defineProperty(stderr, 'isTTY', was)
  }
})
