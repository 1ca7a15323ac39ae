// Goal: the bundle can load LevelDB's addon under Yarn Plug'n'Play, which resolves only declared
// dependencies. Method: compare this package's manifest with that of the bundled `level`.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

const addonRange = (manifest: string): unknown =>
  JSON.parse(readFileSync(manifest, 'utf8')).dependencies['classic-level']

test('classic-level is declared, in the version that level needs', () => {
  expect(addonRange('package.json')).toBe(addonRange('node_modules/level/package.json'))
})
