// Goal: nothing that the log could not write goes unsaid. Method: a log whose disk fails while it is closed.
import { expect, test, vi } from 'vitest'
import { LogWriter } from '../../src/member/log-writer.js'
import { memberWith } from './member-with.js'

test('a log that cannot write its end says so, and is closed all the same', () => {
  const failure = new Error('EIO')
  const onFatal = vi.fn()
  const member = memberWith({ wal: { close: (done) => done(failure) }, reactions: { onFatal } })
  const writer = new LogWriter(member)
  const onClosed = vi.fn()
  writer.close(onClosed)
  expect(onFatal.mock.calls).toEqual([['failed to write the end of the log', failure]])
  expect(onClosed).toHaveBeenCalledOnce()
})

test('what was written is reported, a failure ends the member, and a closed log takes nothing', () => {
  const story: string[] = []
  let failure: Error | undefined
  const member = memberWith({
    leadership: { isLeader: true },
    confState: { voters: [] },
    wal: {
      save: (_write, done) => {
        story.push('save')
        done(failure as never)
      },
      close: (done) => done(undefined),
    },
    reactions: { onFatal: (message, cause) => story.push(`${message}: ${cause}`) },
  })
  const writer = new LogWriter(member)
  const write = (): void =>
    writer.write({ entries: [], hardState: undefined, mustSync: true } as never, () =>
      story.push('written'),
    )
  write()
  failure = new Error('EIO')
  write()
  writer.close(() => story.push('closed'))
  write()
  expect(story).toEqual([
    ...['save', 'written', 'save'],
    ...['failed to save Raft hard state and entries: Error: EIO', 'closed'],
  ])
})
