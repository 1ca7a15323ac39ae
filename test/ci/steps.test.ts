// Goal: the step runner of .ci/run reports every failure and leaves no process behind. Method: bash scripts that source it and
// run stand-in steps.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { isRunning } from './is-running.js'

const root = resolve(import.meta.dirname, '../..')
const ONE_PASSED = JSON.stringify({
  testResults: [{ name: 'a.test.ts', status: 'passed', assertionResults: [{ status: 'passed' }] }],
})
const PASSING_SUITE = `step unit sh -c 'echo "$ONE_PASSED" >"$REPORTS/unit.json"'`

/** Runs `steps` as .ci/run does. The steps may write to `$REPORTS`. */
function start(steps: string, limitSeconds = 600) {
  mkdirSync(join(root, '.tmp'), { recursive: true })
  const reports = mkdtempSync(join(root, '.tmp/ci-steps-'))
  const shell = spawn('bash', ['-c', `set -uo pipefail\n. tools/ci/steps.sh\n${steps}\nfinish`], {
    cwd: root,
    env: { ...process.env, REPORTS: reports, LIMIT_SECONDS: String(limitSeconds), ONE_PASSED },
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  onTestFinished(() => {
    shell.kill()
    rmSync(reports, { recursive: true, force: true })
  })
  const result = Promise.all([shell.stdout.toArray(), once(shell, 'exit')]).then(
    ([chunks, [code]]) => ({ lines: chunks.join('').trimEnd().split('\n'), code }),
  )
  const read = (name: string): string =>
    existsSync(join(reports, name)) ? readFileSync(join(reports, name), 'utf8').trim() : ''
  return { shell, result, read }
}

/** A step command that starts a child process and writes its id to `$REPORTS/NAME.pid`. */
const withChild = (name: string, then: string): string =>
  `sh -c 'sleep 600 & echo $! >"$REPORTS/${name}.pid"; ${then}'`

// The runner needs setsid and timeout.
const linuxTest = test.runIf(process.platform === 'linux')

linuxTest('passing steps give exit code 0, and only low-priority steps are niced', async () => {
  const { result, read } = start(`setup install true
    low_priority step 'low one' sh -c 'nice >"$REPORTS/low"; echo output of low'
    background step normal sh -c 'nice >"$REPORTS/normal"'
    nice >"$REPORTS/own"
    ${PASSING_SUITE}
    wait_for 'low one'
    skip release 'no history'`)
  const { lines, code } = await result
  expect([lines.at(-1), code]).toEqual(['1 passed, 0 failed, 1 skipped', 0])
  expect(lines).toContain('output of low')
  expect(lines).toContainEqual(expect.stringMatching(/^\d+ s low one, \d+ s of CPU time$/))
  expect([read('low'), read('normal')]).toEqual(['19', read('own')])
})

linuxTest('each kind of failed step counts once, and later steps still run', async () => {
  const { lines, code } = await start(`setup install false
    step foreground sh -c 'exit 3'
    low_priority step low false
    background step missing no-such-command
    kill_job() { kill -KILL $BASHPID; }
    background kill_job killed
    ${PASSING_SUITE}`).result
  expect([lines.at(-1), code]).toEqual(['1 passed, 5 failed, 0 skipped', 1])
  expect(lines).toContain('failed: step foreground failed: exit code 3')
  const afterFailures = lines.slice(lines.findLastIndex((line) => line.startsWith('failed: ')))
  expect(afterFailures).toContainEqual(expect.stringMatching(/^\d+ s install, /))
})

linuxTest('sample_files keeps every Nth file, and reports the others as omitted', async () => {
  const { result, read } = start(`TEST_SEED=4
    sample_files 3 a b c d e f
    echo "\${EXCLUDES[@]}" >"$REPORTS/excludes"`)
  await result
  expect(read('excludes')).toBe('--exclude=a --exclude=b --exclude=d --exclude=e')
  expect(read('omitted.txt').match(/^\w(?= omitted)/gm)).toEqual(['a', 'b', 'd', 'e'])
})

linuxTest('the time limit stops the running step and fails the later ones', async () => {
  const { lines, code } = await start('step slow sleep 600\nstep late true', 1).result
  expect([lines.at(-1), code]).toEqual(['0 passed, 2 failed, 0 skipped', 1])
  expect(lines).toContain('failed: step late failed: no time left')
})

linuxTest('the processes that a step leaves behind are killed', async () => {
  const { result, read } = start(`background step a ${withChild('a', 'true')}
    step b ${withChild('b', 'true')}`)
  await result
  const pids = [read('a.pid'), read('b.pid')]
  expect(pids).not.toContain('')
  await expect.poll(() => pids.filter(isRunning)).toEqual([])
})

linuxTest('SIGTERM kills the foreground and background steps', async () => {
  const { shell, result, read } = start(`background step a ${withChild('a', 'wait')}
    step b ${withChild('b', 'wait')}`)
  const pids = (): string[] => [read('a.pid'), read('b.pid')]
  await expect.poll(pids).not.toContain('')
  shell.kill('SIGTERM')
  expect((await result).code).toBe(130)
  await expect.poll(() => pids().filter(isRunning)).toEqual([])
})
