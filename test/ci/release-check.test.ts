// Goal: `npm run release-check` runs each suite once, passes only with results for the shipped code, resumes after an
// interruption, and leaves no process behind. Method: the runner gets a table of stand-in commands, in a repository of its own.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { isRunning } from './is-running.js'

const root = resolve(import.meta.dirname, '../..')
const PROGRAM = `const { releaseCheck } = await import('${join(root, 'tools/release-check/runner.mjs')}')
process.exitCode = await releaseCheck(JSON.parse(process.env.SUITES), '.', process.argv.slice(2))`

/** A suite that appends its name to the file `ran`, and then runs `command`. */
const suite = (name: string, command = 'true', more = {}) => ({
  name,
  minutes: 1,
  command: `echo ${name} >>ran; ${command}`,
  ...more,
})

function prepare(...suites: readonly object[]) {
  mkdirSync(join(root, '.tmp'), { recursive: true })
  const cwd = mkdtempSync(join(root, '.tmp/release-check-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  function write(name: string, text: string): void {
    mkdirSync(dirname(join(cwd, name)), { recursive: true })
    writeFileSync(join(cwd, name), text)
  }
  const git = (...args: readonly string[]) => execFileSync('git', args, { cwd, stdio: 'ignore' })
  git('init')
  write('main.mjs', PROGRAM)
  write('.gitignore', ['*.log', 'state.json', 'ran', 'pid', 'next', 'soaked'].join('\n'))
  const read = (name: string): string =>
    existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), 'utf8').trim() : ''
  function start(...words: readonly string[]) {
    const env = { ...process.env, SUITES: JSON.stringify(suites) }
    const runner = spawn(process.execPath, ['main.mjs', ...words], { cwd, env })
    onTestFinished(() => void runner.kill())
    const result = Promise.all([runner.stdout.toArray(), once(runner, 'exit')]).then(
      ([chunks, [code]]) => {
        const output = chunks.join('')
        return { output, last: output.trimEnd().split('\n').at(-1), code }
      },
    )
    return { runner, result }
  }
  const run = (...words: readonly string[]) => start(...words).result
  return { start, run, read, write, git, ran: () => read('ran').replaceAll('\n', ' ') }
}

describe.runIf(process.platform === 'linux')('release-check', () => {
  test('runs each suite once, and repeats a suite only if it is named or after --restart', async () => {
    const { run, read, ran } = prepare(
      suite('bad', 'echo why >&2; exit 3'),
      suite('absent', 'true', { needs: ['bash', 'no-such-program', '/no/such/file'] }),
      suite('good'),
    )
    const first = await run('--keep-going')
    expect(first).toMatchObject({ last: '1 passed, 2 failed, 0 skipped', code: 1 })
    expect(first.output).toMatch(/^absent +failed +needs no-such-program, \/no\/such\/file$/m)
    expect(first.output).toMatch(/^bad +failed +[\d.]+ +([\da-f]{7}\S*|unknown) +exited with 3/m)
    expect(read('bad.log')).toBe('why')
    expect(await run('--keep-going')).toMatchObject({ last: first.last, code: 1 })
    expect(await run('good')).toMatchObject({ code: 0 })
    await run('--restart', '--keep-going')
    expect(ran()).toBe('bad good good bad good')
  })

  test('runs the shortest suites first, and stops at a failure until its cause has changed', async () => {
    const { run, write, ran } = prepare(
      suite('long', 'true', { minutes: 30 }),
      suite('bad', 'test -e test/fixed', { minutes: 2, files: ['test/'] }),
      suite('short'),
    )
    const { output, code } = await run()
    expect(code).toBe(1)
    expect(output).toContain('Stopping at bad. Use --keep-going')
    expect(await run()).toMatchObject({ code: 1 })
    expect(ran()).toBe('short bad')
    write('test/fixed', '')
    expect(await run()).toMatchObject({ code: 0 })
    expect(ran()).toBe('short bad bad long')
  })

  test('fails if a standard or a named suite cannot run, or has no result', async () => {
    const needs = ['no-such-program']
    const standard = prepare(suite('good'), suite('absent', 'true', { needs }))
    expect(await standard.run()).toMatchObject({ last: '0 passed, 2 failed, 0 skipped', code: 1 })
    expect(standard.ran()).toBe('')
    const { run } = prepare(suite('good'), suite('absent', 'true', { needs, isOptional: true }))
    expect(await run('--list')).toMatchObject({ code: 1 })
    expect(await run('--all')).toMatchObject({ last: '1 passed, 0 failed, 1 skipped', code: 0 })
    expect(await run('--list')).toMatchObject({ code: 0 })
    expect(await run('absent')).toMatchObject({ code: 1 })
  })

  test.each([
    'src/main.ts',
    'bin/etcd',
    'examples/image/entrypoint',
    'tools/package/archive.mjs',
    'package-lock.json',
  ])('discards a result after a change to %s', async (path) => {
    const { run, write, ran } = prepare(suite('good'))
    write(path, 'before')
    await run()
    write(path, 'edited')
    const stale = await run('--list')
    expect(stale.code).toBe(1)
    expect(stale.output).toMatch(/^good +failed +the shipped code has changed since /m)
    expect(await run()).toMatchObject({ code: 0 })
    expect(ran()).toBe('good good')
  })

  test('keeps a result after a change to tests or pages, and after staging the code', async () => {
    const { run, write, git, ran } = prepare(suite('good'))
    write('src/main.ts', 'code')
    await run()
    git('add', 'src')
    for (const path of ['test/main.test.ts', 'docs/man/etcd.1', 'README.md', '.ci/run'])
      write(path, 'new')
    expect(await run()).toMatchObject({ code: 0 })
    expect(ran()).toBe('good')
  })

  test('keeps a result after a change to comments, types or the version', async () => {
    const { run, write, ran } = prepare(suite('good'))
    const source = (version: string, comment: string) =>
      `${comment}\nexport const PROJECT_VERSION = '${version}'`
    write('src/base/version.ts', source('1.0.0', '/** Before. */'))
    await run()
    write('src/base/version.ts', source('1.1.0', '// After.\ntype Unused = string'))
    expect(await run()).toMatchObject({ code: 0 })
    expect(ran()).toBe('good')
  })

  test.each([
    'test/own/main.test.ts',
    'test/shared/imported.ts',
    'docs/runbook.md',
  ])('discards only the results of the suites that depend on %s', async (path) => {
    const files = ['test/own/', 'docs/runbook.md']
    const { run, write, ran } = prepare(suite('own', 'true', { files }), suite('other'))
    write('test/own/main.test.ts', "import '../shared/imported.js'")
    write('test/shared/imported.ts', 'before')
    await run()
    write(path, 'edited')
    expect((await run('--list')).output).toMatch(/^own +failed +a file of the suite has changed/m)
    await run()
    expect(ran()).toBe('own other own')
  })

  test('discards a result of another Node.js version', async () => {
    const { run, read, write } = prepare(suite('good'))
    await run()
    write('state.json', read('state.json').replace(process.version, 'v18.0.0'))
    expect((await run('--list')).output).toMatch(/^good +failed +Node\.js has changed since /m)
  })

  test('fails if the shipped code changes during the run', async () => {
    const { run } = prepare(suite('editor', 'echo edited >package.json'), suite('later'))
    expect(await run()).toMatchObject({ last: '0 passed, 2 failed, 0 skipped', code: 1 })
  })

  test('describes the standard and the optional suites', async () => {
    const { run } = prepare(
      suite('short', 'true', { description: 'a minute' }),
      suite('long', 'true', { description: 'an hour', isOptional: true }),
    )
    expect((await run('--list')).output).toMatch(/^short +a minute\nlong +optional: an hour$/m)
  })

  test('runs an optional suite only by name or with --all', async () => {
    const optional = { isOptional: true }
    const { run, ran } = prepare(
      suite('long', 'true', optional),
      suite('rare', 'true', optional),
      suite('standard'),
    )
    expect(await run()).toMatchObject({ last: '1 passed, 0 failed, 0 skipped' })
    await run('rare')
    await run('--all')
    expect(ran()).toBe('standard rare long')
  })

  test('passes arguments to one suite without saving its result, and rejects unknown names', async () => {
    const { run, read } = prepare(suite('one', 'printf "<%s>" "$@"'), suite('two'))
    expect(await run('one', '--', '--list', 'a b')).toMatchObject({ code: 0 })
    expect(read('one-partial.log')).toBe('<--list><a b>')
    expect(await run('--list')).toMatchObject({ last: '0 passed, 2 failed, 0 skipped' })
    expect(await run('one', 'two', '--', 'x')).toMatchObject({ code: 2 })
    expect(await run('three')).toMatchObject({ code: 2 })
  })

  test('runs the heavy suites alongside each other, but not alongside any other suite', async () => {
    const heavy = { isHeavy: true, minutes: 2 }
    const { run } = prepare(
      suite('soak', 'until [ -e next ]; do sleep 0.05; done; sleep 0.2; touch soaked', heavy),
      suite('first', 'sleep 0.2; test ! -e next'),
      suite('last', 'test -e soaked', { minutes: 3 }),
      suite('next', 'touch next', heavy),
    )
    expect(await run()).toMatchObject({ last: '4 passed, 0 failed, 0 skipped', code: 0 })
  })

  test('stops the other heavy suites when one fails', async () => {
    const heavy = { isHeavy: true }
    const { run } = prepare(suite('long', 'sleep 600', heavy), suite('bad', 'false', heavy))
    const { output, code } = await run()
    expect(code).toBe(1)
    expect(output).toMatch(/^long +failed +not run yet/m)
  })

  test('kills the processes that a finished suite leaves behind', async () => {
    const { run, read } = prepare(suite('leaky', 'sleep 600 & echo $! >pid'))
    await run()
    expect(read('pid')).not.toBe('')
    await expect.poll(() => isRunning(read('pid'))).toBe(false)
  })

  test.each([
    ['SIGINT', []],
    ['SIGKILL', ['first', 'slow']],
  ] as const)('after %s, stops the running suite and resumes with it', async (signal, names) => {
    const { start, run, read, ran } = prepare(
      suite('first'),
      suite('slow', '[ -e pid ] || { sleep 600 & echo $! >pid; wait; }'),
    )
    const { runner, result } = start(...names)
    await expect.poll(() => read('pid')).not.toBe('')
    runner.kill(signal)
    expect((await result).code).toBe(signal === 'SIGINT' ? 130 : null)
    await expect.poll(() => isRunning(read('pid'))).toBe(false)
    expect(await run(...names)).toMatchObject({ last: '2 passed, 0 failed, 0 skipped', code: 0 })
    expect(ran()).toBe('first slow slow')
  })

  test("every path among a suite's own files exists", async () => {
    const { SUITES } = await import(join(root, 'tools/release-check/suites.mjs'))
    const prefixes: string[] = SUITES.flatMap(({ files }: { files: string[] }) => files)
    const exists = (prefix: string) =>
      readdirSync(join(root, dirname(prefix))).some((name) => name.startsWith(basename(prefix)))
    expect(prefixes.filter((prefix) => !exists(prefix))).toEqual([])
  })

  test('does not pass SAMPLE_CASES on to its suites', () => {
    const printAtExit = `process.on('exit', () => console.log('sample:', process.env.SAMPLE_CASES))`
    const program = join(root, 'tools/release-check/main.mjs')
    const words = ['--import', `data:text/javascript,${printAtExit}`, program, '--help']
    const env = { ...process.env, SAMPLE_CASES: 'true' }
    const output = execFileSync(process.execPath, words, { env, encoding: 'utf8' })
    expect(output).toContain('sample: undefined')
  })
})
