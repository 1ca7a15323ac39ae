// Goal: a member starts in a directory with foreign content. Method: the flags of Kubernetes'
// tests, which put a client socket in the data directory; and a new volume whose lost+found the
// user cannot read.
import { chmodSync, chownSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { etcdctl } from '../support/etcdctl.js'
import { ETCDCTL_35, type MemberKind, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { until, untilReady } from '../support/until.js'

const NOBODY = 65_534

describeWith(['daemon', 'etcd-3.7', 'etcdctl-3.5'], 'a data directory with other content', () => {
  const directory = temporaryDirectory('socket')
  let member: MemberProcess | undefined
  afterAll(async () => {
    await member?.kill()
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  test.each<MemberKind>([
    'ours',
    'etcd-3.7',
  ])('may hold the client socket, also after kill -9: %s', async (kind) => {
    const own = join(directory, kind)
    const clientUrl = `unix://${own}/data/etcd.sock`
    mkdirSync(join(own, 'data'), { recursive: true })
    writeFileSync(join(own, 'data', 'server.crt'), 'a file of someone else')
    const flags = ['--advertise-client-urls', 'http://127.0.0.111:0', '--log-level', 'warn']
    flags.push('--initial-advertise-peer-urls', 'http://localhost:2380')
    const place = { clientUrl, peerUrl: 'http://127.0.0.1:0' }
    member = new MemberProcess({ kind, name: 'default', directory: own, flags, ...place })
    member.start()
    const ask = (...args: string[]) =>
      etcdctl({ program: ETCDCTL_35, endpoints: [clientUrl], args })
    await until('it takes a write', async () => (await ask('put', 'a', 'b')).stdout === 'OK\n')
    await member.restart()
    await until('it has the write', async () => (await ask('get', 'a')).stdout === 'a\nb\n')
    expect((await member.stop()).signal).toBe('SIGTERM')
  })

  test.skipIf(process.getuid?.() !== 0)(
    'may be a volume whose lost+found belongs to root',
    async () => {
      const own = join(directory, 'volume')
      for (const volume of ['data', 'wal']) {
        mkdirSync(join(own, volume, 'lost+found'), { recursive: true, mode: 0o700 })
        chownSync(join(own, volume), NOBODY, NOBODY)
      }
      chmodSync(own, 0o755)
      chmodSync(directory, 0o755)
      const [clientUrl, peerUrl] = [await freePort(), await freePort()].map(
        (port) => `http://127.0.0.1:${port}`,
      ) as [string, string]
      member = new MemberProcess({
        kind: 'ours',
        name: 'n',
        directory: own,
        clientUrl,
        peerUrl,
        flags: ['--initial-cluster', `n=${peerUrl}`, '--wal-dir', join(own, 'wal')],
        within: ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'],
      })
      member.start()
      await untilReady('it serves', async () => (await fetch(`${clientUrl}/health`)).ok)
      await member.stop()
      chownSync(join(own, 'data', 'member'), 0, 0)
      member.start()
      expect((await member.ended()).code).toBe(1)
      expect(member.log()).toContain(
        `data/member belongs to user 0, group 0; this process runs as user`,
      )
    },
  )
})
