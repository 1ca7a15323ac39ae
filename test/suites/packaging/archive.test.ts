// Checks that the release archive runs on a minimal Debian system without Node.js. Builds the
// archive, and runs support/archive-steps.sh in a new root with its own network and processes.
import { execFile } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { PROJECT_VERSION } from '../../../src/base/version.js'
import { onPath } from '../interop/support/member-process.js'

const ROOT = resolve(import.meta.dirname, '..', '..', '..')
const canRun = process.getuid?.() === 0 && existsSync(onPath('mmdebstrap'))
const run = promisify(execFile)
/** Runs the steps in the root directory `$0`. The mounts end with their namespace. */
const ENTER = `ip link set lo up && mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" &&
  exec chroot "$0" env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin /srv/steps`

describe.skipIf(!canRun)('the release archive', () => {
  let directory = ''
  let output = ''

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'etcd-archive-'))
    const [system, release] = [join(directory, 'system'), join(directory, 'release')]
    // Both must end before the directory is removed.
    const builds = await Promise.allSettled([
      run('unshare', ['--mount', 'mmdebstrap', '--quiet', '--variant=apt', 'stable', system]),
      run(process.execPath, [join(ROOT, 'tools/package/archive.mjs'), '--out', release]),
    ])
    for (const build of builds) if (build.status === 'rejected') throw build.reason
    cpSync(release, join(system, 'srv'), { recursive: true })
    cpSync(join(import.meta.dirname, 'support/archive-steps.sh'), join(system, 'srv/steps'))
    const namespaces = ['--mount', '--net', '--pid', '--kill-child']
    const { stdout, stderr } = await run('unshare', [...namespaces, 'sh', '-c', ENTER, system])
    output = stdout + stderr
  }, 900_000)
  afterAll(() => rmSync(directory, { recursive: true, force: true }), 120_000)

  test.each([
    ['installed Node.js', 'none'],
    ['checksum', 'OK'],
    ['unpacked programs', Array(3).fill(`Release: ${PROJECT_VERSION}`).join(' ')],
    ['licences', '4'],
    ['LevelDB and Snappy', '2'],
    ['libatomic', '2'],
    ['alert rules', '1'],
    ['security policy', '# Security policy'],
    ['copied program', 'link to the program instead of copying it'],
    [
      'terminal',
      'Client URL: http://localhost:2379 Console: http://localhost:2379/console/ Data directory: /tmp/data',
    ],
    ['put', 'OK'],
    ['snapshot', '"totalKey":1'],
    ['S3 request', 'ECONNREFUSED'],
    ['browser', 'console/, HTTP/1.1 200 OK'],
    ['metric', `etcd_server_release{release="${PROJECT_VERSION}"} 1`],
    ['executable', '/opt/with space:and colon/node/bin/node'],
    ['after a restart', 'a "value"'],
    ['exit status after SIGTERM', '143'],
    ['log lines that are not JSON', '0'],
  ])('%s: %s', (step, result) => {
    expect(output.split('\n'), output).toContain(`${step}: ${result}`)
  })
})
