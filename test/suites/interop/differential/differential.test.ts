// Goal: a client cannot tell this server from etcd 3.7. Method: both run the same random script of KV, transaction, lease,
// watch and RangeStream requests, with compactions and restarts. Every response, event and HashKV is compared, and a script
// that shows a difference is shrunk. DIFFERENTIAL_SCRIPTS sets the number of scripts; DIFFERENTIAL_REPLAY names a saved one.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { testSeed } from '../../../support/test-seed.mjs'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { shrink } from './shrink.js'
import { randomScript, type Step } from './steps.js'
import { Subject } from './subject.js'

const SCRIPTS = Number(process.env.DIFFERENTIAL_SCRIPTS ?? 1)
const STEPS = 1000
const SHRINK_MS = Number(process.env.DIFFERENTIAL_SHRINK_SECONDS ?? 90) * 1000
const FINAL_STEPS: readonly Step[] = [
  { call: 'Maintenance/HashKV', request: {} },
  { cancelWatch: 99 },
]

interface Difference {
  /** The script up to the step whose results differ. */
  readonly script: readonly Step[]
  readonly ours: unknown
  readonly theirs: unknown
}

async function firstDifference(script: readonly Step[], ourFlags: readonly string[] = []) {
  const subjects = [await Subject.create('ours', ourFlags), await Subject.create('etcd-3.7')]
  try {
    await Promise.all(subjects.map((subject) => subject.start()))
    for (const [index, step] of script.entries()) {
      const [ours, theirs] = await Promise.all(subjects.map((subject) => subject.run(step)))
      if (!isDeepStrictEqual(ours, theirs))
        return { script: script.slice(0, index + 1), ours, theirs } satisfies Difference
    }
    return undefined
  } finally {
    await Promise.all(subjects.map((subject) => subject.close()))
  }
}

async function expectNoDifference(script: readonly Step[], name: string) {
  const found = await firstDifference(script)
  if (found === undefined) return
  const shortest = await shrink(found, firstDifference, SHRINK_MS)
  const file = join(ROOT, `.tmp/differential-${name}.jsonl`)
  const lines = shortest.script.map((step) => `${JSON.stringify(step)}\n`)
  writeFileSync(file, lines.join(''))
  const message = `DIFFERENTIAL_REPLAY=${file}, which ends with:\n${lines.slice(-10).join('')}`
  expect(shortest.ours, message).toStrictEqual(shortest.theirs)
}

describeWith(['etcd-3.7', 'daemon'], 'this server and etcd 3.7', () => {
  const replayed = process.env.DIFFERENTIAL_REPLAY
  if (replayed !== undefined) {
    const lines = readFileSync(replayed, 'utf8').trim().split('\n')
    test('respond alike to the saved script', () =>
      expectNoDifference(
        lines.map((line) => JSON.parse(line)),
        'replay',
      ))
    return
  }

  const seeds = Array.from({ length: SCRIPTS }, (_, index) => testSeed() + index)
  test.each(seeds)(
    'respond alike to the script of seed %i',
    (seed) => expectNoDifference([...randomScript(seed, STEPS), ...FINAL_STEPS], String(seed)),
    SHRINK_MS + 300_000,
  )

  test('differ if one has a lower limit', async () => {
    const found = await firstDifference(randomScript(1, STEPS), ['--max-txn-ops', '2'])
    expect(found?.ours).toEqual({
      code: 3,
      details: 'etcdserver: too many operations in txn request',
    })
  })
})

test('shrinking keeps only the steps that a difference needs', async () => {
  const run = async (script: readonly number[]) =>
    [7, 40, 99].every((step) => script.includes(step)) ? { script } : undefined
  const script = Array.from({ length: 100 }, (_, index) => index)
  expect(await shrink({ script }, run, Number.POSITIVE_INFINITY)).toEqual({ script: [7, 40, 99] })
})
