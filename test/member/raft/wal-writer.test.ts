// Goal: no WAL write failure goes unreported. Method: a WAL whose disk fails during a write or the
// close.
import { expect, test, vi } from 'vitest'
import { WalWriter, type WalWriterOptions } from '../../../src/member/raft/wal-writer.js'
import { systemError } from '../../support/system-errors.js'
import { optionsWith } from '../options-with.js'

test('a failed final flush is reported, and the WAL is closed anyway', () => {
  const failure = systemError('EIO')
  const onFatal = vi.fn()
  const options = optionsWith<WalWriterOptions>({
    wal: { close: (done) => done(failure) },
    onFatal,
  })
  const writer = new WalWriter(options)
  const onClosed = vi.fn()
  writer.close(onClosed)
  expect(onFatal.mock.calls).toEqual([['failed to flush and close the WAL', failure]])
  expect(onClosed).toHaveBeenCalledOnce()
})

test('a completed write is reported, a failed one is fatal, and a closed WAL accepts nothing', () => {
  const story: string[] = []
  let failure: Error | undefined
  const options = optionsWith<WalWriterOptions>({
    leadership: { isLeader: true },
    wal: {
      save: (_write, done) => {
        story.push('save')
        done(failure as never)
      },
      close: (done) => done(undefined),
    },
    onFatal: (message, cause) => story.push(`${message}: ${cause}`),
    current: { confState: { voters: [] } },
  })
  const writer = new WalWriter(options)
  const write = (): void =>
    writer.write({ entries: [], hardState: undefined, mustSync: true } as never, () =>
      story.push('written'),
    )
  write()
  failure = systemError('EIO')
  write()
  writer.close(() => story.push('closed'))
  write()
  expect(story).toEqual([
    ...['save', 'written', 'save'],
    ...['failed to save Raft hard state and entries: Error: EIO: i/o error, write', 'closed'],
  ])
})
