// Goal: `history` advises the revision just before a key-by-key deletion. Method: fixed histories,
// in which `+key` creates a key, `=key` overwrites it, and `-key` deletes it, from revision 1 on.
import { expect, test } from 'vitest'
import { revision as asRevision } from '../../../../../src/base/ids.js'
import { DeletionFinder } from '../../../../../src/cmd/etcdctl/commands/restore/deletion-finder.js'
import { Event, KeyValue } from '../../../../../src/wire/mvccpb.js'

function advice(...steps: readonly (string | readonly string[])[]): string {
  const finder = new DeletionFinder()
  for (const [at, step] of steps.flat().entries()) {
    const [revision, key] = [at + 1, Buffer.from(step.slice(1))]
    const [creations, deletions] = [Number(step[0] === '+'), Number(step[0] === '-')]
    const kv = KeyValue.create({ key, createRevision: asRevision(creations * revision) })
    const events = [Event.create({ type: deletions > 0 ? 'DELETE' : 'PUT', kv })]
    finder.add({ revision, puts: 1 - deletions, creations, deletions, sampleKey: key, events })
  }
  return finder.findings().join('\n')
}

const each = (steps: (key: number) => string | readonly string[]): string[] =>
  Array.from({ length: 30 }, (_, key) => steps(key)).flat()
const DELETIONS = each((key) => `-${key}`)

test('earlier deletions do not lead to a revision with outdated values', () => {
  expect(
    advice(
      '-a',
      '-b',
      each((key) => `=${key}`),
      '+new',
      '-new',
      DELETIONS,
    ),
  ).toBe(
    'Largest decline: 31 keys from revision 34 to 64. That omits 2 keys deleted earlier, from ' +
      'revision 1 on. To undo it, restore with --rev 33.',
  )
  expect(advice('-a', '=1', '=2', DELETIONS)).toMatch(/--rev 3\.$/)
})

test('deletions before a long pause are unrelated', () => {
  expect(
    advice(
      '-a',
      each(() => ['=x', '=y']),
      DELETIONS,
    ),
  ).toMatch(/--rev 61\.$/)
})

test('a deletion is found among many other writes', () => {
  const noise = [...each(() => '=x'), '+a', '+b', '-a', '-b']
  expect(
    advice(
      '=x',
      each((key) => [`-${key}`, ...noise]),
    ),
  ).toMatch(/30 keys .*--rev 1\.$/)
})

test('keys that were created after an earlier deletion are restored', () => {
  expect(
    advice(
      '-a',
      each((key) => `+${key}`),
      DELETIONS,
    ),
  ).toMatch(/30 keys .*--rev 31\.$/)
})

test('says if no revision has the last value of all keys', () => {
  expect(advice(DELETIONS, '=a', '-a')).toMatch(/1 key changed during the decline.*--rev 0/)
})
