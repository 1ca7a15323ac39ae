/**
 * Runs a runbook: a page whose commands are written for production hosts. hosts.sh provides the
 * hosts, and the programs in bin/ stand in for systemd, apt, npm and scp.
 * Each step runs as root, in a new login shell.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { MEMBERS } from './directions.mjs'

const STEP_LIMIT_MS = 120_000
const RETRY_INTERVAL_MS = 1000
const PATH = '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
/** The long timeouts keep a command from failing on an overloaded machine. */
const ENVIRONMENT = {
  PATH,
  HOME: '/root',
  ETCDCTL_DIAL_TIMEOUT: '20s',
  ETCDCTL_COMMAND_TIMEOUT: '20s',
}
const LOGIN = 'cd; for file in /etc/profile.d/*.sh; do [ ! -e "$file" ] || . "$file"; done'

function hasLine(output, line) {
  const parts = line.split('…').map((part) => part.replace(/[^\w ]/g, '\\$&'))
  return new RegExp(`^${parts.join('.*')}$`, 'm').test(output)
}

/** Runs commands on a host. `sandbox` is the process id of the `unshare` that created the hosts. */
async function runOn(sandbox, host, code) {
  const shell = spawn(
    'nsenter',
    [
      ...[`--mount=/proc/${sandbox}/ns/mnt`, `--pid=/proc/${sandbox}/ns/pid_for_children`],
      ...['nsenter', `--net=/run/netns/${host}`, 'unshare', '--uts'],
      ...['chroot', `/run/hosts/${host}`, 'bash', '-e', '-o', 'pipefail', '-c'],
      `exec 2>&1; umask 022; hostname ${host}; ${LOGIN}\n${code}`,
    ],
    { detached: true, env: ENVIRONMENT, stdio: ['ignore', 'pipe', 'inherit'] },
  )
  const [output, [exitCode]] = await Promise.all([text(shell.stdout), once(shell, 'exit')])
  return { output, exitCode }
}

/** Returns a description of the failure, or undefined. */
async function runStep(sandbox, { host, code, retry, expected }) {
  const timeout = sleep(STEP_LIMIT_MS, undefined, { ref: false })
  let failure = 'did not finish'
  for (;;) {
    const result = await Promise.race([timeout, runOn(sandbox, host, code)])
    if (result === undefined) break
    const missing = expected.filter((line) => !hasLine(result.output, line))
    if (result.exitCode === 0 && missing.length === 0) return undefined
    failure = `exited with ${result.exitCode} and printed\n${result.output}`
    if (missing.length > 0) failure += `without the lines\n${missing.join('\n')}`
    if (!retry) break
    await sleep(RETRY_INTERVAL_MS)
  }
  return `on ${host},\n${code}\n${failure}\n`
}

/** Runs the steps of a runbook on new hosts, with a built checkout. Returns its failures. */
export async function runRunbook(steps, checkout) {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-hosts-'))
  const sandbox = spawn(
    'unshare',
    [
      ...['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'],
      ...[join(import.meta.dirname, 'hosts.sh'), directory, checkout, process.execPath],
    ],
    { env: { PATH }, stdio: ['pipe', 'pipe', 'inherit'] },
  )
  const exited = once(sandbox, 'exit')
  try {
    await Promise.race([once(sandbox.stdout, 'data'), exited])
    if (sandbox.exitCode !== null) return ['the hosts could not be created']
    for (const step of steps) {
      const failure = await runStep(sandbox.pid, step)
      if (failure === undefined) continue
      const logs = MEMBERS.map(async (host) => {
        const { output } = await runOn(sandbox.pid, host, 'journalctl | tail -n 15')
        return `--- server log of ${host}\n${output}`
      })
      return [failure + (await Promise.all(logs)).join('')]
    }
    return []
  } finally {
    sandbox.stdin.destroy()
    await exited
    rmSync(directory, { recursive: true })
  }
}
