// Goal: the simulated disk rejects what Windows rejects, for as long as Windows does.
import { expect, test } from 'vitest'
import { type DiskRules, SimulatedDisk } from '../simulation/world/disk.js'
import { Prng } from '../simulation/world/prng.js'

const CREATE = { create: true, isDurable: true }

function withOpenFile(rules: DiskRules) {
  const disk = new SimulatedDisk(
    { latencyUs: () => 0, complete: () => undefined },
    new Prng(1),
    rules,
  )
  for (const path of ['a/b', 'empty', 'other']) disk.makeDirectory(path)
  disk.open('closed', CREATE).close()
  return { disk, file: disk.open('a/b/open', CREATE) }
}

test.each<[string, (disk: SimulatedDisk) => void]>([
  ['renaming a directory above it', (disk) => disk.rename('a', 'c')],
  ['removing its directory', (disk) => disk.removeTree('a')],
  ['replacing it', (disk) => disk.rename('closed', 'a/b/open')],
  [
    'reusing its name',
    (disk) => {
      disk.removeTree('a/b/open')
      disk.open('a/b/open', CREATE)
    },
  ],
])('an open file prevents %s, until it is closed or the process exits', (_title, change) => {
  change(withOpenFile('posix').disk)
  const [closed, crashed] = [withOpenFile('windows'), withOpenFile('windows')]
  expect(() => change(closed.disk)).toThrow('DENIED')
  closed.file.close()
  change(closed.disk)
  crashed.disk.crash()
  change(crashed.disk)
})

test('a rename may move an open file, but not replace a directory or use a reserved name', () => {
  const { disk } = withOpenFile('windows')
  disk.rename('a/b/open', 'closed')
  for (const name of ['empty', '12:00', 'nul.txt', 'dot.'])
    expect(() => disk.rename('other', name)).toThrow('DENIED')
})
