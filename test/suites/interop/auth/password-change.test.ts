// Goal: a password change ends the user's watches, and a client with the current password resumes
// without a gap. Method: etcd's etcdctl and ours watch a key, directly and through a gRPC proxy.
// Setting the same password again gives it a new hash, so the running clients have the new one.
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { ETCDCTL_37, OURS, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'

const CLIENTS = [[ETCDCTL_37], [process.execPath, join(ROOT, 'bin/etcdctl')]] as const

/** Runs a program until the test ends, and collects its output. */
function run([program = '', ...args]: readonly string[]) {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const seen = { stdout: '', stderr: '', hasExited: false }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (chunk) => Object.assign(seen, { [name]: seen[name] + chunk }))
  child.once('close', () => Object.assign(seen, { hasExited: true }))
  onTestFinished(() => void child.kill('SIGKILL'))
  return seen
}

describeWith(['daemon', 'etcdctl', 'etcdctl-3.7'], 'a password change', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  const root = (args: readonly string[], stdin = '') =>
    cluster.ctl(['--user', 'root:pw', ...args], { stdin })
  const setPassword = (text: string) =>
    root(['user', 'passwd', 'ann', '--interactive=false'], `${text}\n`)

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'passwd', kinds: ['ours'], flags: ['--bcrypt-cost=4'] })
    for (const name of ['root', 'ann']) {
      await cluster.ctl(['user', 'add', `${name}:pw`])
      await cluster.ctl(['user', 'grant-role', name, 'root'])
    }
    await cluster.ctl(['auth', 'enable'])
  })
  afterAll(() => cluster?.destroy())

  test('interrupts watches, which resume only with the current password', async () => {
    const [member = ''] = cluster.endpoints
    const proxy = `127.0.0.1:${await freePort()}`
    const flags = ['--endpoints', member, '--listen-addr', proxy]
    const started = run([
      ...OURS,
      'grpc-proxy',
      'start',
      ...flags,
      '--data-dir',
      join(cluster.directory, 'proxy'),
    ])
    await expect.poll(() => started.stderr).toContain('listening for gRPC proxy client requests')
    const login = ['--user', 'ann:pw', '--dial-timeout=30s', '--command-timeout=30s']
    const watches = CLIENTS.flatMap((client) =>
      [member, proxy].map((endpoint) =>
        run([...client, '--endpoints', endpoint, ...login, 'watch', 'k', '--rev', '1']),
      ),
    )
    const expectValues = (...values: string[]) =>
      expect
        .poll(() => watches.map(({ stdout }) => stdout))
        .toEqual(Array(4).fill(values.map((value) => `PUT\nk\n${value}\n`).join('')))

    await root(['put', 'k', '1'])
    await expectValues('1')
    await setPassword('pw')
    await root(['put', 'k', '2'])
    await expectValues('1', '2')
    await setPassword('other')
    await root(['put', 'k', '3'])
    await expect.poll(() => watches.every(({ hasExited }) => hasExited)).toBe(true)
    await expectValues('1', '2')
    for (const { stderr } of watches) expect(stderr).toContain('authentication failed')
  })
})
