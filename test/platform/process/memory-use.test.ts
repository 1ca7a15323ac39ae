// Goal: sampling memory use survives a moment without a free file descriptor.
// Method: a child process with a low open-file limit uses up its descriptors between two samples.
import { execFileSync } from 'node:child_process'
import { expect } from 'vitest'
import { unixTest } from '../../support/systems.js'

const BUILT = new URL('../../../dist/platform/process/memory-use.js', import.meta.url)

unixTest('without a free descriptor, the previous sample is returned', () => {
  const program = `
    import { openSync, writeSync } from 'node:fs'
    import * as memory from ${JSON.stringify(BUILT.href)}
    const samplers = Object.values(memory)
    for (const sample of samplers) sample()
    try { for (;;) openSync('/dev/null') } catch {}
    writeSync(1, String(samplers.every((sample) => sample() > 0)))`
  const shell = 'ulimit -n 64 && exec "$0" --input-type=module -e "$1"'
  const output = execFileSync('sh', ['-c', shell, process.execPath, program], { encoding: 'utf8' })
  expect(output).toBe('true')
})
