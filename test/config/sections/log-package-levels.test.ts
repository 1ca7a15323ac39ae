// Goal: --log-package-levels reads what etcd 3.4 reads, and says what it cannot read. Method: command lines are parsed.
import { expect, test } from 'vitest'
import { configOf, given } from '../given.js'

const levelsOf = (text: string) =>
  Object.fromEntries(configOf(given([`--log-package-levels=${text}`])).log.packageLevels)

/** The line about the flag, without that of a start on defaults. */
function noticeOf(text: string) {
  const outcome = given([`--log-package-levels=${text}`])
  const notices = outcome.kind === 'run' ? outcome.notices : []
  return notices.find(({ fields }) => fields.flag === '--log-package-levels')
}

test('levels by their long and short names', () => {
  expect(levelsOf('etcdserver=WARNING,security=INFO,*=DEBUG')).toEqual({
    etcdserver: 'warn',
    'etcdserver/auth': 'info',
    '*': 'debug',
  })
  expect(levelsOf('wal=C,snap=0,raft=N,rafthttp=3,auth=TRACE')).toEqual({
    wal: 'fatal',
    snap: 'error',
    raft: 'warn',
    rafthttp: 'info',
    auth: 'debug',
  })
  expect([levelsOf(''), noticeOf('')]).toEqual([{}, undefined])
})

test.each([
  ['nope', 'oddly structured `pkg=level` option: nope'],
  ['wal=INFO,', 'oddly structured `pkg=level` option: '],
  ['wal=INFO=3', 'oddly structured `pkg=level` option: wal=INFO=3'],
  ['wal=LOUD', "couldn't parse log level LOUD"],
  ['wal=info', "couldn't parse log level info"],
])('%s is told and sets nothing', (text, why) => {
  expect(levelsOf(text)).toEqual({})
  const message = `couldn't parse log level string: ${why}, continuing with default levels`
  expect(noticeOf(text)).toMatchObject({ level: 'warn', message })
})

test('a package that has no line here is reported', () => {
  expect(noticeOf('wal=INFO,mvccc=DEBUG')?.fields).toMatchObject({ unknown: ['mvccc'] })
})
