// Goal: an export names the flags that etcd needs and those that it rejects. Method: the advice for given sizes and versions.
// test/suites/interop/storage/export.test.ts checks the rejected flags against etcd.
import { expect, test } from 'vitest'
import { etcdFlagAdvice } from '../../../src/cmd/etcdutl/datadir/etcd-flags.js'

const target = { version: '3.7', dataDir: 'my data', walDir: '', databaseBytes: 1e6 } as const

test('a quota is advised only if the database is close to the default quota', () => {
  expect(etcdFlagAdvice(target)).not.toContain('--quota-backend-bytes')
  expect(etcdFlagAdvice({ ...target, databaseBytes: 2e9 })).toContain(
    '--quota-backend-bytes=3221225472',
  )
})

test('--enable-v2 is needed by etcd 3.5 and rejected by etcd 3.7', () => {
  expect(etcdFlagAdvice({ ...target, version: '3.5' })).toMatch(/--enable-v2=true.*Remove/s)
  expect(etcdFlagAdvice(target)).toMatch(/Remove.*--enable-v2\s/s)
})

test('the directories are quoted for a shell', () => {
  expect(etcdFlagAdvice({ ...target, walDir: 'wal' })).toContain(
    "  --data-dir='my data'\n  --wal-dir=wal\n",
  )
})
