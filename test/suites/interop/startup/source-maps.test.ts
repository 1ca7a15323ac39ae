// Goal: with --enable-source-maps, stack traces of the packed programs name lines of src/.
// Method: a copy of the package's files, with a preloaded script that prints stacks.
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

/** Prints the stack of each write to standard output. */
const PRINT_STACK = `const fs = require('node:fs')
  const { writeSync } = fs
  fs.writeSync = process.stdout.write = () => writeSync(2, new Error().stack)`

/** The line of source code that the first frame in src/ points to. */
function firstSourceLine(stack: string): string {
  const [, file, line] = /\/(src\/[\w/-]+\.ts):(\d+)/.exec(stack) ?? []
  if (file === undefined) throw new Error(`no frame in src/: ${stack.slice(0, 2000)}`)
  return readFileSync(join(ROOT, file), 'utf8').split('\n')[Number(line) - 1] ?? ''
}

describeWith(['daemon'], 'stack traces with source maps', () => {
  let directory = ''
  let installed = ''
  beforeAll(() => {
    directory = temporaryDirectory('source-maps')
    installed = join(directory, 'node_modules', 'etcd-server')
    const { files } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
    // `npm pack` would rebuild dist/ while other tests use it.
    mkdirSync(installed, { recursive: true })
    const copy = `tar -c package.json ${files.join(' ')} | tar -x -C "$0"`
    execFileSync('sh', ['-c', copy, installed], { cwd: ROOT })
    writeFileSync(join(directory, 'print-stack.cjs'), PRINT_STACK)
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  const stderrOf = (...args: string[]): string =>
    spawnSync(process.execPath, ['--enable-source-maps', ...args], { encoding: 'utf8' }).stderr

  test.each(['etcd', 'etcdctl', 'etcdutl'])('of %s lead to src/', (program) => {
    const preload = ['--require', join(directory, 'print-stack.cjs')]
    const stack = stderrOf(...preload, join(installed, 'bin', program), 'version')
    expect(firstSourceLine(stack)).toContain('write')
  })

  test('of a worker thread lead to src/', () => {
    // Without `workerData` the thread fails as soon as it starts.
    const script = `import { Worker } from 'node:worker_threads'
      import { builtProgram } from '${ROOT}/dist/platform/built-program.js'
      new Worker(builtProgram('client-thread')).on('error', ({ stack }) => console.error(stack))`
    writeFileSync(join(directory, 'worker.mjs'), script)
    expect(firstSourceLine(stderrOf(join(directory, 'worker.mjs')))).toContain('toWorker')
  })
})
