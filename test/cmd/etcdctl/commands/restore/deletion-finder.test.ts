// Goal: `history` finds a key-by-key deletion, and never advises an undo of other puts. Method: fixed
// histories, in which `+` creates a key, `=` overwrites one, and `-` deletes one, from revision 1 on.
import { expect, test } from 'vitest'
import { DeletionFinder } from '../../../../../src/cmd/etcdctl/commands/restore/deletion-finder.js'

test.each([
  ['+=+', /^$/],
  ['+-+-', /^Largest deletion: 1 key at revision 2\..*--undo 2\.$/],
  ['-+=---=+', /^Largest decline: 3 keys from revision 4 to 6\..*--undo 4\.\.6\.$/],
  ['=--=+---', /^Largest decline: 4 keys from revision 2 to 8\..*--rev 1\.$/],
  ['----+++++---', /^Largest decline: 4 keys from revision 1 to 4\./],
])('the findings for %s', (steps, expected) => {
  const finder = new DeletionFinder()
  for (const [at, step] of [...steps].entries()) {
    const [creations, deletions] = [Number(step === '+'), Number(step === '-')]
    const counts = { puts: 1 - deletions, creations, deletions }
    finder.add({ revision: at + 1, ...counts, sampleKey: 'a', keys: ['a'] })
  }
  expect(finder.findings().join('\n')).toMatch(expected)
})
