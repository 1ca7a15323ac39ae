// Goal: permissions stay in force when data is imported from etcd, restored from a backup in either
// direction, or recovered after a kill. Method: our member starts on the directory and the backup
// of an etcd 3.5 with authentication; etcd restores our backup; ours is killed while roles change.
// After each step, root, a reader and an anonymous client request the same keys.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { etcdctl, mustEtcdctl, TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { freePlace, loneMembers, type Place, serves } from '../support/lone-members.js'
import { ETCDCTL_35, ETCDUTL_35 } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const ROOT = ['--user', 'root:root']
const READER = ['--user', 'reader:secret']

describeWith(
  ['daemon', 'etcd-3.5', 'etcdctl-3.5', 'etcdutl-3.5'],
  'data with authentication enabled',
  () => {
    const { directory, start } = loneMembers('protected')
    const ctl = ({ clientUrl }: Place, ...args: readonly string[]): Promise<string> =>
      mustEtcdctl({ program: ETCDCTL_35, endpoints: [clientUrl], args })
    const refusal = async ({ clientUrl }: Place, ...args: readonly string[]): Promise<string> => {
      const patient = [...TIMEOUT_FLAGS, ...args]
      const { stderr } = await etcdctl({
        program: ETCDCTL_35,
        endpoints: [clientUrl],
        args: patient,
      })
      return /^Error: (.*)$/m.exec(stderr)?.[1] ?? stderr
    }

    async function protect(at: Place): Promise<void> {
      for (const line of [
        'put open/a 1',
        'put secret/a 2',
        'user add root:root',
        'user grant-role root root',
        'user add reader:secret',
        'role add open',
        'role grant-permission open read open/ --prefix',
        'user grant-role reader open',
        'auth enable',
      ])
        await ctl(at, ...line.split(' '))
    }

    async function expectProtected(at: Place): Promise<void> {
      expect(await ctl(at, ...READER, 'get', 'open/', '--prefix')).toBe('open/a\n1')
      expect(await refusal(at, ...READER, 'get', 'secret/a')).toBe('etcdserver: permission denied')
      expect(await refusal(at, ...READER, 'put', 'open/a', '2')).toBe(
        'etcdserver: permission denied',
      )
      expect(await refusal(at, 'get', 'open/a')).toBe('etcdserver: user name is empty')
      expect(await refusal(at, '--user', 'reader:wrong', 'get', 'open/a')).toBe(
        'etcdserver: authentication failed, invalid user ID or password',
      )
      expect(await ctl(at, ...ROOT, 'get', 'secret/a')).toBe('secret/a\n2')
      expect(await ctl(at, ...ROOT, 'user', 'list')).toBe('reader\nroot')
    }

    /** Restores a backup with etcdutl, for a member at this address. */
    function restore(file: string, own: string, at: Place): void {
      const into = ['--data-dir', join(directory, own, 'data'), '--name', 'n']
      const urls = ['--initial-cluster', `n=${at.peerUrl}`]
      const restored = spawnSync(
        ETCDUTL_35,
        [
          'snapshot',
          'restore',
          file,
          ...into,
          ...urls,
          '--initial-advertise-peer-urls',
          at.peerUrl,
        ],
        { encoding: 'utf8' },
      )
      expect(restored.status, restored.stderr).toBe(0)
    }

    test('stays protected when an etcd data directory is imported', async () => {
      const at = await freePlace()
      const theirs = await start('etcd-3.5', 'taken', at)
      await protect(at)
      await theirs.stop()
      await start('ours', 'taken', at)
      await expectProtected(at)
      const status = await ctl(at, ...ROOT, 'auth', 'status')
      expect(status).toContain('Authentication Status: true\nAuthRevision: 7')
    })

    test.each(
      sampled([
        ['etcd-3.5', 'ours'],
        ['ours', 'etcd-3.5'],
        ['ours', 'ours'],
      ]),
    )('stays protected when a backup of %s is restored on %s', async (from, to) => {
      const at = await freePlace()
      const saved = await start(from, `${from}-to-${to}`, at)
      await protect(at)
      const file = join(directory, `${from}-to-${to}.db`)
      await ctl(at, ...ROOT, 'snapshot', 'save', file)
      await saved.kill()
      const there = await freePlace()
      restore(file, `${to}-of-${from}`, there)
      await start(to, `${to}-of-${from}`, there)
      await expectProtected(there)
    })

    test('keeps all role changes across a kill', async () => {
      const at = await freePlace()
      const member = await start('ours', 'killed', at)
      await protect(at)
      for (let round = 1; round <= 3; round++) {
        await ctl(at, ...ROOT, 'role', 'add', `r${round}`)
        await ctl(at, ...ROOT, 'user', 'grant-role', 'reader', `r${round}`)
        await member.restart()
        await serves(at)
        expect(await ctl(at, ...ROOT, 'user', 'get', 'reader')).toContain(`open r1`)
        expect(await ctl(at, ...ROOT, 'role', 'list')).toContain(`r${round}`)
      }
      await expectProtected(at)
    })
  },
)
