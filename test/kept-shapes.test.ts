// Goal: optimized code outlives a collection at rest when its class keeps an object. Method: a small program in a process
// that may ask V8 what is optimized.
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { withKeptShapes } from '../tools/kept-shapes.mjs'

const CLASS = `class Call {
  #startedMs; #host;
  constructor({ host }) { this.#host = host; this.#startedMs = host.nowMs() + 1 }
  get startedMs() { return this.#startedMs }
}`
const USE = `let last;
const host = { nowMs: () => 1 };
function serve() { last = new Call({ host }); return last.startedMs }
%PrepareFunctionForOptimization(serve);
for (let at = 0; at < 100; at++) serve();
%OptimizeFunctionOnNextCall(serve);
serve();
last = undefined;
setImmediate(() => { gc(); process.stdout.write(String(%ActiveTierIsTurbofan(serve))) })`

const staysOptimized = (code: string): string =>
  execFileSync(process.execPath, ['--allow-natives-syntax', '--expose-gc', '-e', code + USE], {
    encoding: 'utf8',
  })

test('the code that makes objects of a class stays optimized while there are none', () => {
  expect(staysOptimized(withKeptShapes(CLASS, ['Call']))).toBe('true')
  // When V8 keeps it by itself, the build need not.
  expect(staysOptimized(CLASS)).toBe('false')
})

test('a class that is gone fails the build', () => {
  expect(() => withKeptShapes(CLASS, ['Cal'])).toThrow('no class Cal')
})
