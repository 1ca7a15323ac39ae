// Goal: the example in docs/develop/embedding.md is correct. Method: run it unchanged from a file
// inside the package, where Node.js resolves the package by its own name.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

describeWith(['daemon'], 'the embedding manual', () => {
  test('has an example that runs', () => {
    const manual = readFileSync(join(ROOT, 'docs/develop/embedding.md'), 'utf8')
    const [, example = ''] = /```js\n(.*?)```/s.exec(manual) ?? []
    mkdirSync(join(ROOT, '.tmp'), { recursive: true })
    const directory = mkdtempSync(join(ROOT, '.tmp', 'embedding-'))
    try {
      writeFileSync(join(directory, 'example.mjs'), example)
      const options = { cwd: directory, encoding: 'utf8', timeout: 60_000 } as const
      const { stdout, stderr, status } = spawnSync(process.execPath, ['example.mjs'], options)
      expect(stderr).toBe('')
      expect(stdout).toBe('watched: hello\nstill there: hello\nin the second: 0\n')
      // The process exits by itself, so no handle is left open.
      expect(status).toBe(0)
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
})
