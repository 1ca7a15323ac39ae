// Goal: flags control the destination, format and level of the server log. Method: open the
// configured log, write to it, and read it back.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { openLog } from '../../../src/cmd/etcd/open-log.js'
import type { ProcessLog } from '../../../src/platform/log/log.js'
import { configOf, given } from '../given.js'
import { createDirectory } from './running.js'

function written(flags: readonly string[], write: (log: ProcessLog) => void): readonly string[] {
  const directory = createDirectory()
  const log = openLog(configOf(given([`--log-outputs=${join(directory, 'a.log')}`, ...flags])).log)
  if (log === undefined) throw new Error('no log')
  write(log)
  log.flush()
  return readdirSync(directory).map((name) => readFileSync(join(directory, name), 'utf8'))
}

test.each([
  ['--log-level=warn', ['warn']],
  ['--log-level=debug', ['debug', 'info', 'warn']],
  ['--debug', ['debug', 'info', 'warn']],
  ['--log-package-levels=etcdserver=DEBUG', ['debug', 'info', 'warn']],
])('%s', (flag, levels) => {
  const [text = ''] = written([flag], (log) => {
    log.debug('one')
    log.info('two')
    log.warn('three')
  })
  expect([...text.matchAll(/"level":"(\w+)"/g)].map(([, level]) => level)).toEqual(levels)
})

test('--log-format=console writes tab-separated lines', () => {
  const [text] = written(['--log-format=console'], (log) => log.info('two', { n: 1 }))
  expect(text).toMatch(/^\S+\tinfo\ttwo\t\{"n":1\}\n$/)
})

test('--log-output works as the older name of --log-outputs', () => {
  const file = join(createDirectory(), 'b.log')
  expect(configOf(given([`--log-output=${file}`])).log.outputs).toEqual([file])
})

test('--log-rotation-config-json applies only with --enable-log-rotation', () => {
  const rules = '--log-rotation-config-json={"maxsize": 1}'
  const write = (log: ProcessLog): void => {
    for (let at = 0; at < 3; at++) log.info('x'.repeat(600_000))
  }
  expect(written([rules], write)).toHaveLength(1)
  expect(written([rules, '--enable-log-rotation'], write)).toHaveLength(3)
})
