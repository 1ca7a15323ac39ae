// Goal: --log-package-levels accepts the syntax of etcd 3.4, and reports invalid values. Method:
// parse command lines.
import { expect, test } from 'vitest'
import { configOf, given } from '../given.js'

const levelsOf = (text: string) =>
  Object.fromEntries(configOf(given([`--log-package-levels=${text}`])).log.packageLevels)

/** The log line about the flag, excluding the notice about default settings. */
function noticeOf(text: string) {
  const outcome = given([`--log-package-levels=${text}`])
  const notices = outcome.kind === 'run' ? outcome.notices : []
  return notices.find(({ fields }) => fields.flag === '--log-package-levels')
}

test('levels are accepted by their long and short names', () => {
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
])('%s causes a warning and sets no level', (text, why) => {
  expect(levelsOf(text)).toEqual({})
  const message = `couldn't parse log level string: ${why}, continuing with default levels`
  expect(noticeOf(text)).toMatchObject({ level: 'warn', message })
})

test('an unknown package is reported', () => {
  expect(noticeOf('wal=INFO,mvccc=DEBUG')?.fields).toMatchObject({ unknown: ['mvccc'] })
})
