/**
 * Measures each row in its own process group, so that a row that crashes or hangs neither ends the
 * run nor leaves servers running during later rows.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { removeScratchOf } from '../lib/scratch.mjs'

const TIMEOUT_SECONDS = 450
const LONG_TIMEOUT_SECONDS = 5400

function killGroup(pid) {
  try {
    process.kill(-pid, 'SIGKILL')
  } catch (error) {
    if (error.code !== 'ESRCH') throw error
  }
}

/** Returns the entry of the result file for `row`. It has a `failure` if the row did not finish. */
export async function measureRow({ group, name, peer, isLong }) {
  const startedMs = performance.now()
  const child = fork(new URL('row-process.mjs', import.meta.url), process.argv.slice(2), {
    detached: true,
    env: { ...process.env, BENCH_ROW: name },
  })
  const exited = once(child, 'exit')
  const seconds = isLong ? LONG_TIMEOUT_SECONDS : TIMEOUT_SECONDS
  const outcome = await new Promise((done) => {
    setTimeout(done, seconds * 1000, { failure: `timed out after ${seconds} s` }).unref()
    child.once('message', done)
    child.once('exit', (code, signal) => done({ failure: `exited with ${code ?? signal}` }))
  })
  killGroup(child.pid)
  await exited
  removeScratchOf(child.pid)
  const durationSeconds = Math.round((performance.now() - startedMs) / 1000)
  return { group, name, etcdVersion: peer.version, durationSeconds, measurements: [], ...outcome }
}
