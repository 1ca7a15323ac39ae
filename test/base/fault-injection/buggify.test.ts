// Goal: simulation hooks do nothing outside a simulation. Method: call buggify and mark before,
// during and after a simulation, and search the sources for their names.
import { readFileSync } from 'node:fs'
import { sep } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import {
  BUGGIFY_SITES,
  buggify,
  COVERAGE_MARKS,
  mark,
  setSimulationSeam,
} from '../../../src/base/fault-injection/buggify.js'
import { sourceFiles } from '../../../tools/check/imports.js'

const files = sourceFiles('src')

afterEach(() => setSimulationSeam(undefined))

describe('simulation hooks', () => {
  test('are inactive in production', () => {
    expect(buggify('wal/small-segment')).toBe(false)
    expect(() => mark('wal/torn-tail-cut')).not.toThrow()
  })

  test('are delegated to a simulation while it is installed', () => {
    const marks: string[] = []
    setSimulationSeam({
      buggify: (site) => site === 'wal/small-segment',
      mark: (name) => marks.push(name),
    })
    expect(buggify('wal/small-segment')).toBe(true)
    expect(buggify('wal/write-beside')).toBe(false)
    mark('wal/torn-tail-cut')
    expect(marks).toEqual(['wal/torn-tail-cut'])
    setSimulationSeam(undefined)
    expect(buggify('wal/small-segment')).toBe(false)
  })

  test.each([
    ...BUGGIFY_SITES,
    ...COVERAGE_MARKS,
  ])('%s is used in the directory that it names', (name) => {
    const [directory = ''] = name.split('/')
    const text = files
      .filter((file) => file.includes(sep + directory + sep))
      .map((file) => readFileSync(file, 'utf8'))
    expect(text.some((source) => source.includes(`'${name}'`))).toBe(true)
  })
})
