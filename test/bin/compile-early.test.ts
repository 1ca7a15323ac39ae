// Goal: V8 takes the settings with which a member's functions are optimized early, and no other V8 gets them. Method: the
// list of settings that this Node.js prints.
import { execFileSync } from 'node:child_process'
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'

const { earlyFlags } = createRequire(import.meta.url)('../../bin/compile-early.js') as {
  earlyFlags(v8Version: string): readonly string[]
}

test('this V8 knows each setting, as a number', () => {
  const options = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' })
  for (const flag of earlyFlags(process.versions.v8)) {
    const [name, value] = flag.split('=')
    expect(options).toMatch(new RegExp(`^ +${name} \\(.*\\n +type: int`, 'm'))
    expect(Number(value)).toBeGreaterThan(0)
  }
})

test('a V8 for which they were not measured keeps its own', () => {
  expect(earlyFlags('11.3.244.8-node.33')).toHaveLength(2)
  expect(earlyFlags('12.4.254.21-node.33')).toEqual([])
  expect(earlyFlags('13.6.233.10-node.28')).toEqual([])
})

test('compiled forms fit before and after the start, since they are made with the usual settings', () => {
  const file = createRequire(import.meta.url).resolve('../../bin/compile-early.js')
  const script = `const { compileEarly, withUsualFlags } = require(${JSON.stringify(file)})
    const tag = require('node:v8').cachedDataVersionTag
    const usual = withUsualFlags(tag)
    compileEarly()
    const early = tag()
    console.log(withUsualFlags(tag) === usual, tag() === early, early !== usual)`
  const isSet = earlyFlags(process.versions.v8).length > 0
  const said = execFileSync(process.execPath, ['-e', script], { encoding: 'utf8' })
  expect(said).toBe(`true true ${isSet}\n`)
})
