// Goal: a job starts once, ends with its session, and leaves what an undo needs for its own user
// only. Method: jobs that wait for their signal, and one storage item that several lists share.
import { expect, test, vi } from 'vitest'
import { type Job, JobList } from '../../../console/jobs/job-list.js'

const RANGE = { key: 'a', end: 'b' }
const settled = () => new Promise((resolve) => setImmediate(resolve))

function open(user: string | undefined, item: { text?: string | undefined } = {}) {
  const end = new AbortController()
  const onFinished = vi.fn()
  const list = new JobList({
    session: { calls: { call: vi.fn() }, signal: end.signal, user },
    storage: { read: () => item.text ?? null, write: (text) => Object.assign(item, { text }) },
    onChange: () => undefined,
    onFinished,
  })
  return { list, end, item, onFinished }
}

/** Writes these revisions, and then runs until it is stopped. */
const endless = (title: string, ...revisions: number[]): Job => ({
  title,
  run({ signal, record }) {
    for (const revision of revisions) record(RANGE, revision)
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
  },
})

test('a job cannot start twice, and at most three run', () => {
  const { list } = open('ann')
  list.start(endless('a'))
  expect(() => list.start(endless('a'))).toThrow('already running')
  for (const title of ['b', 'c']) list.start(endless(title))
  expect(() => list.start(endless('d'))).toThrow('3 jobs are running')
})

test('a cancelled job keeps exactly its revisions, also after a reload', async () => {
  const { list, item, onFinished } = open('ann')
  list.start(endless('import', 5, 9, 6))
  for (const entry of list.entries) list.cancel(entry)
  await settled()
  const revisions = [
    { first: 5, last: 6 },
    { first: 9, last: 9 },
  ]
  const entry = {
    state: 'failed',
    text: 'The job was cancelled.',
    writes: [{ range: RANGE, revisions }],
  }
  expect([list.entries, open('ann', item).list.entries]).toMatchObject([[entry], [entry]])
  expect([list.runningCount, onFinished.mock.calls.length]).toEqual([0, 1])
  for (const one of list.entries) list.dismiss(one)
  expect(item.text).toBeUndefined()
})

test('a job that a reload stopped says so, and only a job that wrote is kept', () => {
  const { list, item } = open('ann')
  list.start(endless('import', 5))
  list.start(endless('export'))
  list.save()
  const text = expect.stringContaining('A reload stopped this job.')
  expect(open('ann', item).list.entries).toMatchObject([{ title: 'import', state: 'failed', text }])
})

test('the end of the session stops its jobs, and leaves nothing in the storage', async () => {
  const { list, end, item } = open('ann')
  list.start(endless('import', 5))
  list.save()
  end.abort()
  await settled()
  expect([list.runningCount, item.text]).toEqual([0, undefined])
})

test('a saved list waits during the sign-in prompt, and another user removes it', () => {
  const { list, item } = open('ann')
  list.start(endless('import', 5))
  list.save()
  const anonymous = open(undefined, item)
  anonymous.end.abort()
  expect([anonymous.list.entries.length, open('ann', item).list.entries.length]).toEqual([0, 1])
  expect([open('bob', item).list.entries, item.text]).toEqual([[], undefined])
})

test('the oldest results are dropped, but no running job', async () => {
  const { list } = open('ann', { text: 'not JSON' })
  list.start(endless('running'))
  for (let at = 0; at < 52; at++) {
    list.start({ title: String(at), run: async () => '' })
    await settled()
  }
  expect(list.entries.slice(49).map(({ title }) => title)).toEqual(['2', 'running'])
})
