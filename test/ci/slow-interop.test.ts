// Goal: the release check runs every slow interop file that CI omits. Method: read its standard
// suites. vitest ignores a path that matches no file, so a renamed file would go unnoticed.
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'

const root = resolve(import.meta.dirname, '../..')
const PRINT_COMMANDS = `import { SUITES } from './tools/release-check/suites.mjs'
for (const { isOptional, command } of SUITES) if (!isOptional) console.log(command)`

test('every slow interop file exists, and is in a standard suite', () => {
  const files = readFileSync(join(root, 'test/suites/interop/slow-files.txt'), 'utf8')
    .trim()
    .split(/\r?\n/)
  expect(files.filter((file) => !existsSync(join(root, file)))).toEqual([])
  const args = ['--input-type=module', '-e', PRINT_COMMANDS]
  const commands = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' })
  expect(commands).toContain(`--project interop ${files.join(' ')}`)
})

test.runIf(process.platform === 'linux')('every file that .ci/run samples exists', () => {
  const script = readFileSync(join(root, '.ci/run'), 'utf8').replaceAll('\\\n', '')
  const calls = script.match(/^sample_files \d+ test.*/gm) ?? []
  expect(calls).not.toEqual([])
  const check = ['sample_files() { shift; ls "$@"; }', ...calls].join('\n')
  expect(() => execFileSync('bash', ['-ec', check], { cwd: root })).not.toThrow()
})
