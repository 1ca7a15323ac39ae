// Goal: a backup can move between any two servers. Method: etcd 3.4 to 3.7 and ours get the same
// data and are saved by each etcdctl; each tool restores files of every server and every client,
// and the result must have the original hash. INTEROP_LONG restores every file with every tool, and
// starts all results.
import { spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, expect, test } from 'vitest'
import { SERVER_VERSION } from '../../../../src/base/version.js'
import { sampled } from '../../../support/sampled.js'
import { V3Client } from '../support/clients/v3-client.js'
import { temporaryDirectory } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { IS_LONG } from '../support/long-run.js'
import { type MemberKind, MemberProcess, onPath, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const VERSIONS = ['3.4', '3.5', '3.6', '3.7', 'ours'] as const
type Version = (typeof VERSIONS)[number]

const SERVERS: Readonly<Record<Version, MemberKind>> = {
  '3.4': 'etcd',
  '3.5': 'etcd-3.5',
  '3.6': 'etcd-3.6',
  '3.7': 'etcd-3.7',
  ours: 'ours',
}
const OUR_ETCDUTL = [process.execPath, join(ROOT, 'bin/etcdutl')] as const
/** The program that saves a snapshot. */
const clientOf = (version: Version): string =>
  version === 'ours'
    ? join(ROOT, 'bin/etcdctl')
    : onPath(version === '3.4' ? 'etcdctl' : `etcdctl-${version}`)
/** The program that inspects and restores a snapshot; in 3.4 that is etcdctl. */
const toolOf = (version: Version): readonly string[] => {
  if (version === 'ours') return OUR_ETCDUTL
  return [onPath(version === '3.4' ? 'etcdctl' : `etcdutl-${version}`)]
}

/** Only our tool bumps the revision by default, which changes the hash. */
const restoreBy = (version: Version): readonly string[] => [
  ...[...toolOf(version), 'snapshot', 'restore'],
  ...(version === 'ours' ? ['--bump-revision=0'] : []),
]

/**
 * The number of live keys, as 3.6 and later count them; earlier versions count the entries of all
 * buckets.
 */
const LIVE_KEYS = 19
const countsLiveKeys = (version: Version): boolean => version !== '3.4' && version !== '3.5'
/** The storage version in our files. */
const OUR_STORAGE_VERSION = SERVER_VERSION.replace(/\d+$/, '0')

describeWith(
  [
    ...(['daemon', 'etcd', 'etcdctl'] as const),
    ...(['3.5', '3.6', '3.7'] as const).flatMap(
      (version) => [`etcd-${version}`, `etcdctl-${version}`, `etcdutl-${version}`] as const,
    ),
  ],
  'snapshots between all versions',
  () => {
    const directory = temporaryDirectory('matrix')
    const members: MemberProcess[] = []
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail')
        for (const member of members) console.error(`--- ${member.name}\n${member.log(3000)}`)
      await Promise.all(members.splice(0).map((member) => member.kill()))
    })
    afterAll(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))

    async function start(kind: MemberKind, own: string, peerUrl: string): Promise<MemberProcess> {
      const clientUrl = `http://127.0.0.1:${await freePort()}`
      const flags = ['--initial-cluster', `n=${peerUrl}`]
      const at = { kind, name: 'n', directory: join(directory, own), clientUrl, peerUrl, flags }
      const member = new MemberProcess(at)
      members.push(member)
      member.start()
      await untilReady(`${kind} serves`, async () => (await fetch(`${clientUrl}/health`)).ok)
      return member
    }

    async function run(command: readonly string[]): Promise<string> {
      const [program = '', ...args] = command
      const child = spawn(program, args, { env: { PATH: process.env.PATH, ETCDCTL_API: '3' } })
      const said = { out: '', error: '' }
      child.stdout.on('data', (bytes) => {
        said.out += bytes
      })
      child.stderr.on('data', (bytes) => {
        said.error += bytes
      })
      const code = await new Promise((resolve) => child.once('close', resolve))
      expect(code, `${command.join(' ')}: ${said.out}${said.error}`).toBe(0)
      return said.out
    }

    const hashOf = async (member: MemberProcess): Promise<number> => {
      const args = ['endpoint', 'hashkv', '-w', 'json']
      const text = await mustEtcdctl({ endpoints: [member.clientUrl], args })
      return JSON.parse(text)[0].HashKV.hash
    }
    /** The same hash of a file, without a running member. */
    const hashOfFile = async (file: string): Promise<number> =>
      JSON.parse(await run([...OUR_ETCDUTL, 'hashkv', file, '-w', 'json'])).hash

    async function fill(member: MemberProcess): Promise<void> {
      const client = new V3Client(member.clientUrl)
      for (let at = 0; at < 30; at += 1) await client.put(`k${at % 20}`, `value ${at}`)
      client.close()
      const ctl = (...args: readonly string[]) =>
        mustEtcdctl({ endpoints: [member.clientUrl], args })
      await ctl('del', 'k3')
      await ctl('compaction', '15')
      await ctl('user', 'add', 'ann:secret')
    }

    /** The snapshot status that one tool reports for one server's data. */
    async function statusOf(of: Version, by: Version, file: string): Promise<string> {
      const text = await run([...toolOf(by), 'snapshot', 'status', file, '-w', 'json'])
      const { hash, revision, totalKey, version } = JSON.parse(text)
      if (countsLiveKeys(by)) expect(totalKey, by).toBe(LIVE_KEYS)
      else expect(totalKey, by).toBeGreaterThan(LIVE_KEYS)
      if (of === 'ours' && countsLiveKeys(by)) expect(version, by).toBe(OUR_STORAGE_VERSION)
      return `${hash} at ${revision}`
    }

    /** Starts a member of the data's original kind on the restored directory. */
    async function goesOn(version: Version, own: string, peerUrl: string): Promise<void> {
      const member = await start(SERVERS[version], own, peerUrl)
      expect(await hashOf(member), own).toBe(hashes.get(version))
      await mustEtcdctl({ endpoints: [member.clientUrl], args: ['put', 'after', 'the backup'] })
      await member.kill()
    }

    /** The hash over keys and revisions, which every file and every member must have. */
    const hashes = new Map<Version, number>()

    const versions = [...sampled(VERSIONS.filter((version) => version !== 'ours')), 'ours' as const]
    test.each(versions.map((version) => [version, VERSIONS.indexOf(version)] as const))(
      'backups of %s restore with the same hash across versions',
      async (version, turn) => {
        const peerUrl = `http://127.0.0.1:${await freePort()}`
        const member = await start(SERVERS[version], version, peerUrl)
        await fill(member)
        const hash = await hashOf(member)
        hashes.set(version, hash)
        expect(new Set(hashes.values()).size, JSON.stringify([...hashes])).toBe(1)
        const files: string[] = []
        for (const by of VERSIONS) {
          const file = join(directory, `${version}-by-${by}.db`)
          const args = ['--endpoints', member.clientUrl, 'snapshot', 'save', file]
          await run([clientOf(by), ...args])
          files.push(file)
        }
        await member.kill()

        const statuses: string[] = []
        for (const [saved, file] of files.entries()) {
          const tools = VERSIONS.filter(
            (_, tool) => IS_LONG || (turn + saved) % VERSIONS.length === tool,
          )
          for (const by of tools) {
            statuses.push(await statusOf(version, by, file))
            const own = `${version}-${saved}-by-${by}`
            const data = join(directory, own, 'data')
            const to = ['--data-dir', data, '--name', 'n', '--initial-cluster', `n=${peerUrl}`]
            const urls = ['--initial-advertise-peer-urls', peerUrl]
            await run([...restoreBy(by), file, ...to, ...urls])
            expect(await hashOfFile(join(data, 'member/snap/db')), own).toBe(hash)
            // A member starts on each tool's result once.
            if (IS_LONG || saved === turn) await goesOn(version, own, peerUrl)
          }
        }
        expect(new Set(statuses).size, statuses.join(', ')).toBe(1)
      },
      600_000,
    )

    test.each(
      sampled(['3.5', '3.6', '3.7']),
    )('etcd %s restores a snapshot with v2 data, and the copy that it keeps is not restored', async (version) => {
      const peerUrl = `http://127.0.0.1:${await freePort()}`
      const save = async (member: MemberProcess, name: string): Promise<string> => {
        const file = join(directory, `${name}-${version}.db`)
        await run([clientOf('ours'), '--endpoints', member.clientUrl, 'snapshot', 'save', file])
        await member.kill()
        return file
      }
      const restore = async (by: Version, file: string): Promise<MemberProcess> => {
        const own = `v2-${version}-by-${by}`
        const to = ['--data-dir', join(directory, own, 'data'), '--name', 'n']
        const urls = ['--initial-cluster', `n=${peerUrl}`, '--initial-advertise-peer-urls', peerUrl]
        await run([...restoreBy(by), file, ...to, ...urls])
        return start(SERVERS[by], own, peerUrl)
      }
      const indexOf = async ({ clientUrl }: MemberProcess): Promise<number> => {
        const args = ['endpoint', 'status', '-w', 'json']
        return JSON.parse(await mustEtcdctl({ endpoints: [clientUrl], args }))[0].Status.raftIndex
      }
      const write = ({ clientUrl }: MemberProcess) =>
        mustEtcdctl({ endpoints: [clientUrl], args: ['put', 'k', 'v'] })
      const ours = await start('ours', `v2-${version}`, peerUrl)
      await fetch(`${ours.clientUrl}/v2/keys/two?value=2`, { method: 'PUT' })
      for (let at = 0; at < 6; at += 1) await write(ours)
      // etcd starts only on data of its own cluster version or an earlier one.
      const hasVersion = (wanted: string) => async (): Promise<boolean> =>
        (await (await fetch(`${ours.clientUrl}/version`)).text()).includes(
          `"etcdcluster":"${wanted}`,
        )
      await untilReady('the cluster has a version', hasVersion('3.7'))
      for (const lower of ['3.6', '3.5'].filter((one) => one >= version)) {
        await run([clientOf('ours'), '--endpoints', ours.clientUrl, 'downgrade', 'enable', lower])
        await untilReady(`the cluster version is ${lower}`, hasVersion(lower))
      }
      const [index, hash] = [await indexOf(ours), await hashOf(ours)]
      const etcd = await restore(version, await save(ours, 'with-v2'))
      expect(await hashOf(etcd)).toBe(hash)
      // At the same index, only the file's transaction id shows that the copy is outdated.
      do await write(etcd)
      while ((await indexOf(etcd)) < index)
      const back = await restore('ours', await save(etcd, 'carried'))
      expect((await fetch(`${back.clientUrl}/v2/keys/two`)).status).toBe(404)
    }, 600_000)
  },
)
