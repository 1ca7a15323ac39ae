// Goal: no client gets a wrong byte of a list when the kernel accepts only part of each write. With
// Linux's default buffers, most writes are copied at once, which hides a buffer that is released too
// early. Method: Node.js cannot set the buffers of a TCP socket, so the test that verifies every
// byte runs in a network namespace with small defaults.
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const TEST_FILE = 'test/api/v3/kv/concurrent-lists.test.ts'
/** The minimum, default and maximum size of a socket's buffer, bytes. */
const BUFFER_BYTES = '4096 32768 32768'
const SETUP = [
  // With loopback's own MTU, a segment would exceed the buffers, and wait for TCP's timers.
  'ip link set lo up mtu 1500',
  `echo ${BUFFER_BYTES} > /proc/sys/net/ipv4/tcp_wmem`,
  `echo ${BUFFER_BYTES} > /proc/sys/net/ipv4/tcp_rmem`,
]

describeWith(['unshare', 'ip'], 'small TCP buffers', () => {
  test('concurrent lists have the right bytes', () => {
    const asRoot = process.getuid?.() === 0 ? [] : ['--map-root-user']
    const shell = ['sh', '-c', `${SETUP.join(' && ')} && exec "$@"`, 'sh']
    const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', '--project=slow']
    const { status, stdout, stderr } = spawnSync(
      'unshare',
      ['--net', ...asRoot, ...shell, ...vitest, TEST_FILE],
      { cwd: ROOT, encoding: 'utf8' },
    )
    expect(status, stdout + stderr).toBe(0)
  })
})
