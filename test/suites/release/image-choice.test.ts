// Goal: after an upgrade, an unchanged container starts on the same data directory. Method: compare the choices of the
// image's script with those of the script in each release's commit, for every combination of data, mounts and permissions.
import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { RELEASES } from '../../../tools/check/releases.mjs'
import { chooseAll, SCRIPT } from '../interop/startup/image/choose-all.js'
import { temporaryDirectory } from '../interop/support/cluster.js'
import { ROOT } from '../interop/support/member-process.js'

test('the image chooses the data directory that the releases chose', () => {
  const directory = temporaryDirectory('image-choice')
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const scriptOf = (commit: string): string =>
    execFileSync('git', ['show', `${commit}:${SCRIPT}`], { cwd: ROOT, encoding: 'utf8' })
  const current = chooseAll(join(ROOT, SCRIPT))
  for (const script of new Set(RELEASES.map(({ commit }) => scriptOf(commit)))) {
    const path = join(directory, 'released.sh')
    writeFileSync(path, script)
    const started = chooseAll(path).map(({ choice }) => choice)
    expect(started.filter((choice) => choice !== undefined).length).toBeGreaterThan(0)
    const changed = current.filter(({ choice }, at) => (started[at] ?? choice) !== choice)
    expect(changed.slice(0, 2)).toEqual([])
  }
})
