// Goal: a failing log output never blocks or fails its writer, and every dropped line is counted.
// Method: a fake disk or reader, with fake timers.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { LogOutput } from '../../../src/platform/log/log-output.js'
import { type SystemErrorName, systemError } from '../../support/system-errors.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** An output that accepts `room` bytes, and then fails with `code`. */
function limited(room: number, code: SystemErrorName) {
  const world = { room, code, text: '', reports: [] as unknown[] }
  const sink = {
    isStderr: false,
    write(bytes: Uint8Array): number {
      if (world.room === 0) throw systemError(world.code)
      const taken = Math.min(world.room, bytes.length)
      world.room -= taken
      world.text += Buffer.from(bytes.subarray(0, taken)).toString()
      return taken
    },
  }
  const output = new LogOutput(sink, {
    onStalled: (error) => world.reports.push(error),
    onResumed: (lines) => world.reports.push(lines),
  })
  return { world, output }
}

test('a full disk is reported once, and buffered lines are written when space returns', () => {
  const { world, output } = limited(6, 'ENOSPC')
  for (const line of ['one\n', 'two\n', 'three\n']) output.write(line)
  vi.advanceTimersByTime(10_000)
  expect(world.text).toBe('one\ntw')
  expect(world.reports).toEqual(['ENOSPC: no space left on device, write'])
  world.room = 1000
  vi.advanceTimersByTime(1000)
  output.write('four\n')
  expect(world.text).toBe('one\ntwo\nthree\nfour\n')
  expect(world.reports).toEqual(['ENOSPC: no space left on device, write', 0])
  expect(output.lostLines).toBe(0)
})

test('lines beyond the buffer limit are dropped in one gap, and counted', () => {
  const { world, output } = limited(0, 'EAGAIN')
  const line = `${'x'.repeat(1023)}\n`
  for (let n = 0; n < 1024; n++) output.write(line)
  expect(world.reports).toEqual([])
  for (let n = 0; n < 5; n++) output.write(line)
  output.write('short\n')
  expect(output.lostLines).toBe(6)
  expect(world.reports).toEqual(['the reader is not keeping up'])
  world.room = 2 ** 30
  vi.advanceTimersByTime(100)
  output.write('after\n')
  expect(world.reports).toEqual(['the reader is not keeping up', 6])
  expect(world.text).toBe(`${line.repeat(1024)}after\n`)
  expect(output.lostLines).toBe(6)
})

test('a closed pipe never fails the writer', () => {
  const { world, output } = limited(0, 'EPIPE')
  output.write('one\n')
  output.flush()
  vi.advanceTimersByTime(100_000)
  output.write('two\n')
  expect(world.reports).toEqual(['EPIPE: broken pipe, write'])
})

test('an intermittently full disk is reported once a minute', () => {
  const { world, output } = limited(0, 'ENOSPC')
  const stalls = () => world.reports.filter((report) => typeof report === 'string').length
  for (let second = 0; second < 50; second++) {
    world.room = second % 2 === 0 ? 0 : 100
    output.write('line\n')
    world.room = second % 2 === 0 ? 0 : 100
    vi.advanceTimersByTime(1000)
  }
  expect(stalls()).toBe(1)
  vi.advanceTimersByTime(60_000)
  world.room = 0
  output.write('line\n')
  expect(stalls()).toBe(2)
})

test('the flush at exit waits for a reader that makes progress', () => {
  const { world, output } = limited(0, 'EAGAIN')
  output.write('last words\n')
  const wait = vi.spyOn(Atomics, 'wait').mockImplementation(() => {
    world.room = 100
    return 'timed-out'
  })
  output.flush()
  expect(world.text).toBe('last words\n')
  expect(wait).toHaveBeenCalledOnce()
})

test('masks the passwords of URLs', () => {
  let written = ''
  const write = (bytes: Uint8Array): number => {
    written += Buffer.from(bytes).toString()
    return bytes.length
  }
  const events = { onStalled: () => undefined, onResumed: () => undefined }
  new LogOutput({ write, isStderr: false }, events).write('{"proxy":"http://u:sesame@h"}\n')
  expect(written).toBe('{"proxy":"http://u:***@h"}\n')
})
