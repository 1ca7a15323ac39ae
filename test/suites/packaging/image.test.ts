// Goal: the image is started, configured and inspected like other etcd images. Method: run the
// image of examples/Dockerfile in real containers on their own network.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { onPath } from '../interop/support/member-process.js'

const ROOT = resolve(import.meta.dirname, '..', '..', '..')
/** Kept for the next run, because the first takes several minutes. */
const STORAGE = process.env.PACKAGING_IMAGES ?? join(ROOT, '.tmp', 'packaging')
const NAME = `etcd-packaging-${process.pid}`
const programs = ['podman', 'runc', 'iptables'].map(onPath)
const canRun = process.getuid?.() === 0 && programs.every((path) => existsSync(path))
const env = {
  ...process.env,
  CONTAINERS_CONF: join(STORAGE, 'containers.conf'),
  CONTAINERS_STORAGE_CONF: join(STORAGE, 'storage.conf'),
}

function podman(...words: readonly string[]) {
  const { status, stdout, stderr } = spawnSync('podman', words, { env, encoding: 'utf8' })
  return { status, stdout: stdout.trim(), stderr }
}
const run = (...words: readonly string[]) => podman('run', '--rm', ...words)
const inside = (...words: readonly string[]) => podman('exec', NAME, ...words)

/** Starts a member and waits until its health check passes. */
async function member(...words: readonly string[]): Promise<void> {
  const started = podman('run', '--detach', '--name', NAME, ...words)
  expect(started.status, started.stderr).toBe(0)
  for (let attempt = 0; inside('/opt/etcd-server/health').status !== 0; attempt += 1) {
    if (attempt === 100) throw new Error(podman('logs', NAME).stderr.slice(-2000))
    await sleep(300)
  }
}

describe.skipIf(!canRun)('the image', () => {
  let directory = ''
  beforeAll(() => {
    execFileSync(join(import.meta.dirname, 'support', 'image.sh'), [STORAGE], { stdio: 'ignore' })
    mkdirSync(join(ROOT, '.tmp'), { recursive: true })
    directory = mkdtempSync(join(ROOT, '.tmp', 'volume-'))
  }, 900_000)
  afterEach(() => void podman('rm', '--force', '--volumes', NAME))
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  test('has its programs at the usual paths', () => {
    expect(run('etcd-server', 'etcd', '--version').stdout).toMatch(/^etcd Version: /)
    expect(run('etcd-server', '--version').stdout).toMatch(/^etcd Version: /)
    expect(run('etcd-server', '/usr/local/bin/etcdutl', 'version').stdout).toMatch(
      /^etcdutl version: /,
    )
  })

  test('serves other containers with an extra flag and 128 MB of memory', async () => {
    await member('--memory', '128m', 'etcd-server', 'etcd', '--name', 'one')
    expect(inside('etcdctl', 'endpoint', 'health').stdout).toContain('is healthy')
    expect(inside('pidof', 'etcd').stdout).toBe('1')
    const address = podman('inspect', '--format', '{{.NetworkSettings.IPAddress}}', NAME).stdout
    for (const page of ['health', 'console/']) {
      expect((await fetch(`http://${address}:2379/${page}`)).status).toBe(200)
    }
  })

  test('is healthy with TLS', async () => {
    await member('etcd-server', '--auto-tls')
    const words = ['--endpoints', 'https://localhost:2379', '--insecure-skip-tls-verify']
    expect(inside('etcdctl', ...words, 'endpoint', 'health').stdout).toContain('is healthy')
  })

  test.each([
    ['another user', ['--user', '12345']],
    ['a read-only file system', ['--read-only', '--read-only-tmpfs=false']],
    ['variables in place of the defaults', ['--env', 'ETCD_DATA_DIR=/data/other']],
  ])('runs with %s', async (_, words) => {
    await member(...words, 'etcd-server')
    expect(inside('etcdctl', 'put', 'a', 'b').stdout).toBe('OK')
  })

  test('stops gracefully, also while it waits for other members', async () => {
    const others = 'default=http://localhost:2380,other=http://localhost:9'
    podman('run', '--detach', '--name', NAME, 'etcd-server', '--initial-cluster', others)
    for (let attempt = 0; !podman('logs', NAME).stderr.includes('became'); attempt += 1) {
      if (attempt === 100) throw new Error(podman('logs', NAME).stderr.slice(-2000))
      await sleep(300)
    }
    podman('stop', '--time', '60', NAME)
    // A killed process would exit with 137.
    expect(podman('inspect', '--format', '{{.State.ExitCode}}', NAME).stdout).toBe('0')
  })

  test('enables authentication with ETCD_ROOT_PASSWORD, which is not logged', async () => {
    await member('--env', 'ETCD_ROOT_PASSWORD=hunter2', 'etcd-server')
    expect(inside('etcdctl', 'get', 'a').stderr).toContain('user name is empty')
    expect(inside('etcdctl', '--user', 'root:hunter2', 'put', 'a', 'b').stdout).toBe('OK')
    const { stdout, stderr } = podman('logs', NAME)
    expect(stdout + stderr).toContain('ready to serve client requests')
    expect(stdout + stderr).not.toContain('hunter2')
  })

  test('names the owner of a directory that it cannot access', () => {
    const { stdout, stderr } = run('--volume', `${directory}:/data`, 'etcd-server')
    expect(stdout + stderr).toContain(
      '/data belongs to user 0, group 0; this process runs as user 1000',
    )
  })
})
