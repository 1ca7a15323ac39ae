/**
 * Goal: etcd's own clientv3 integration tests pass against this server. Method:
 * test/suites/external/clientv3-tests.sh builds the tests of 3.6 so that they can start any program;
 * support/clientv3-tests.txt lists those that pass on both etcd 3.5.33 and ours. Only the tests
 * marked as quick run unless INTEROP_LONG=true. CLIENTV3_PROGRAM=etcd-3.5 substitutes another
 * program, to verify the list.
 */

import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { reportOmitted } from '../../../support/omitted.js'
import { OURS, ROOT, threadsEnvironment } from '../support/member-process.js'
import { describeWith, placeOf } from '../support/requirements.js'

const isLong = process.env.INTEROP_LONG === 'true'
const TIMEOUT_MS = 1_200_000
/** TestWatchResumeAfterDisconnect skips itself if the events arrive before it has dropped the connection. */
const LOST_RACE = /drop not fast enough\n--- SKIP: (\S+)/g

/** Names of tests to run by their package, from lines like `concurrency TestMutexLockContextCanceled quick`. */
function readList(): ReadonlyMap<string, readonly string[]> {
  const lines = readFileSync(
    join(ROOT, 'test/suites/interop/support/clients/clientv3-tests.txt'),
    'utf8',
  )
  const names = new Map<string, string[]>()
  for (const line of lines.split('\n')) {
    const [folder = '', name, mark] = line.split(' ')
    if (name === undefined || folder === '#') continue
    if (!isLong && mark !== 'quick') reportOmitted([`${folder} ${name}`])
    else names.set(folder, [...(names.get(folder) ?? []), name])
  }
  return names
}

/** Runs these tests of a package, and returns their output. */
function run(folder: string, names: readonly string[]): Promise<string> {
  const cwd = join(placeOf('clientv3-tests'), folder)
  const args = ['-test.v', '-test.timeout=20m', `-test.run=^(${names.join('|')})$`]
  const program = process.env.CLIENTV3_PROGRAM ?? OURS.join(' ')
  const env = { ...process.env, ...threadsEnvironment, ETCD_PROGRAM: program }
  const options = { cwd, env, encoding: 'utf8', timeout: TIMEOUT_MS, maxBuffer: 1 << 28 } as const
  return new Promise((resolve) => {
    execFile(join(cwd, 'run'), args, options, (_error, stdout, stderr) => resolve(stdout + stderr))
  })
}

describeWith(['daemon', 'clientv3-tests'], "clientv3's own integration tests", () => {
  test.each([...readList()])('%s', { timeout: TIMEOUT_MS }, async (folder, names) => {
    const printed = await run(folder, names)
    const passed = [...printed.matchAll(/^--- PASS: (\S+)/gm)].map(([, name]) => name)
    const skipped = [...printed.matchAll(LOST_RACE)].map(([, name]) => name)
    const failed = names.filter((name) => !passed.includes(name) && !skipped.includes(name))
    expect(failed, `${failed.join(', ')} did not pass:\n${printed.slice(-4000)}`).toEqual([])
  })
})
