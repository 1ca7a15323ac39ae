// Goal: a bucket with a quota, versioning or a restrictive policy never costs a backup. Method: a
// member backs up to a real MinIO on loopback. Runs as `npm run release-check -- minio`, and needs
// `minio` and `mc` on the PATH.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  CreateMultipartUploadCommand,
  ListMultipartUploadsCommand,
  S3Client,
} from '@aws-sdk/client-s3'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { groupBackupFiles } from '../../../../src/backup/file-names.js'
import { describeFullRun } from '../../../support/omitted.js'
import { freePlace, loneMembers, serves } from '../support/lone-members.js'
import { ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { until } from '../support/until.js'

const [ADMIN, SECRET] = ['administrator', 'a-test-secret']
const RETENTION = 4
/** MinIO enforces a quota only after a scan of the bucket. */
const WAIT_MS = 150_000

const credentialsOf = (user: string) => ({
  AWS_ACCESS_KEY_ID: user,
  AWS_SECRET_ACCESS_KEY: SECRET,
  AWS_EC2_METADATA_DISABLED: 'true',
})

describeFullRun(process.env.INTEROP_MINIO === 'true', () => {
  const { directory, start } = loneMembers('minio')
  let server: ChildProcess
  let address = ''
  beforeAll(async () => {
    address = `127.0.0.1:${await freePort()}`
    mkdirSync(join(directory, 'objects'))
    server = spawn('minio', ['server', '--address', address, join(directory, 'objects')], {
      stdio: 'ignore',
      env: {
        PATH: process.env.PATH,
        HOME: directory,
        MINIO_ROOT_USER: ADMIN,
        MINIO_ROOT_PASSWORD: SECRET,
        MINIO_SCANNER_SPEED: 'fastest',
        MINIO_BROWSER: 'off',
        MINIO_UPDATE: 'off',
      },
    })
    await until('MinIO is ready', async () => mc('admin', 'info', 'local'), WAIT_MS)
  })
  afterAll(async () => {
    if (server.kill('SIGKILL')) await once(server, 'exit')
  })

  function mc(...words: readonly string[]): string {
    const host = `http://${ADMIN}:${SECRET}@${address}`
    const env = { PATH: process.env.PATH, HOME: directory, MC_HOST_local: host, MC_UPDATE: 'off' }
    return execFileSync('mc', words, { env, encoding: 'utf8', stdio: 'pipe' })
  }

  /** Creates a user who may do only these things in the bucket of the same name. */
  function addUser(bucket: string, actions: readonly string[]): void {
    const Resource = [`arn:aws:s3:::${bucket}`, `arn:aws:s3:::${bucket}/*`]
    const Statement = [{ Effect: 'Allow', Action: actions, Resource }]
    const policy = join(directory, `${bucket}.json`)
    writeFileSync(policy, JSON.stringify({ Version: '2012-10-17', Statement }))
    mc('admin', 'policy', 'create', 'local', bucket, policy)
    mc('admin', 'user', 'add', 'local', bucket, SECRET)
    mc('admin', 'policy', 'attach', 'local', bucket, '--user', bucket)
  }

  async function backUpTo(bucket: string, user = ADMIN) {
    const location = `s3://${bucket}?endpoint=http://${address}&region=us-east-1`
    const place = await freePlace()
    const member = await start('ours', bucket, place)
    await member.stop()
    const schedule = ['--backup-interval=1s', '--backup-log-interval=1s']
    member.start(
      [`--backup-dir=${location}`, `--backup-retention=${RETENTION}`, ...schedule],
      credentialsOf(user),
    )
    await serves(place)
    const put = () =>
      fetch(`${place.clientUrl}/v3/kv/put`, { method: 'POST', body: '{"key":"aw=="}' })
    const count = (message: string): number => member.log().split(message).length - 1
    /** Keeps writing until the member has logged the message this many more times. */
    const logs = (message: string, times = 1) => {
      const wanted = count(message) + times
      return until(message, () => put().then(() => count(message) >= wanted), WAIT_MS)
    }
    const snapshots = (): readonly string[] => {
      const names = mc('ls', `local/${bucket}`).match(/etcd-\S+/g) ?? []
      return groupBackupFiles(names).stores.map(({ name }) => name)
    }
    const verify = (): string =>
      execFileSync(join(ROOT, 'bin/etcdutl'), ['snapshot', 'list', location, '--verify'], {
        env: { PATH: process.env.PATH, HOME: directory, ...credentialsOf(user) },
        encoding: 'utf8',
        stdio: 'pipe',
      })
    return { member, count, logs, snapshots, verify }
  }

  test.each([
    ['plain', []],
    ['versioned', ['--with-versioning']],
  ])(
    'a %s bucket over its quota keeps its backups, and resumes',
    async (bucket, flags) => {
      mc('mb', ...flags, `local/${bucket}`)
      const { member, count, logs, snapshots, verify } = await backUpTo(bucket)
      await logs('saved a backup', RETENTION + 1)
      // Each file is smaller, so the quota applies only to their sum.
      mc('quota', 'set', `local/${bucket}`, '--size', '64KiB')
      await logs('failed to save a backup')
      await logs('failed to archive the WAL')
      const kept = snapshots()
      await logs('failed to save a backup', 5)
      expect(member.log()).toMatch(/quota exceeded.*"advice":"add space/)
      expect([snapshots(), kept.length]).toEqual([kept, RETENTION])
      mc('quota', 'clear', `local/${bucket}`)
      await logs('saved a backup')
      await member.stop()
      expect([verify(), count('a new backup is needed')]).toEqual([
        expect.stringContaining('Verified'),
        0,
      ])
    },
    600_000,
  )

  test('a policy without deletions is reported, and backups continue', async () => {
    mc('mb', 'local/append')
    addUser('append', ['s3:ListBucket', 's3:GetObject', 's3:PutObject'])
    const { member, count, logs, snapshots, verify } = await backUpTo('append', 'append')
    await logs('saved a backup', RETENTION + 3)
    await logs('failed to delete old backups')
    await member.stop()
    expect(snapshots().length).toBeGreaterThanOrEqual(RETENTION + 3)
    expect([count('old backups cannot be deleted'), count('failed to save')]).toEqual([1, 0])
    expect(verify()).toContain('Verified')
  })

  test('a bucket with an object lock gets new backups', async () => {
    mc('mb', '--with-lock', 'local/locked')
    mc('retention', 'set', '--default', 'governance', '1d', 'local/locked')
    const { member, count, logs, verify } = await backUpTo('locked')
    await logs('saved a backup', RETENTION + 2)
    await member.stop()
    expect([verify(), count('failed to')]).toEqual([expect.stringContaining('Verified'), 0])
  })

  test('a policy that allows only uploads is reported at startup', async () => {
    mc('mb', 'local/upload')
    addUser('upload', ['s3:PutObject'])
    const { member, logs } = await backUpTo('upload', 'upload')
    await logs('failed to save a backup')
    expect(member.log()).toMatch(/does not work.*cannot list the files: Access Denied/)
  })

  test('a restarted member aborts its own unfinished uploads, and no others', async () => {
    const Bucket = 'unfinished'
    mc('mb', `local/${Bucket}`)
    const { member, logs, snapshots, verify } = await backUpTo(Bucket)
    await logs('saved a backup')
    await member.stop()
    const client = new S3Client({
      endpoint: `http://${address}`,
      region: 'us-east-1',
      forcePathStyle: true,
      credentials: { accessKeyId: ADMIN, secretAccessKey: SECRET },
    })
    onTestFinished(() => client.destroy())
    const [own = ''] = snapshots()
    const others = [own.replace('etcd-', 'etcd-f'), 'notes.tar', `other/${own}`]
    for (const Key of [own, ...others])
      await client.send(new CreateMultipartUploadCommand({ Bucket, Key }))
    const unfinished = async () => {
      const { Uploads = [] } = await client.send(new ListMultipartUploadsCommand({ Bucket }))
      return Uploads.map(({ Key }) => Key).sort()
    }
    // The verification writes a restore marker.
    verify()
    expect(await unfinished()).toEqual([own, ...others].sort())
    member.start(undefined, credentialsOf(ADMIN))
    await until('an upload is aborted', async () => !(await unfinished()).includes(own), WAIT_MS)
    await member.stop()
    expect(await unfinished()).toEqual(others.sort())
  })

  test('a snapshot that is overwritten in the bucket is noticed', async () => {
    mc('mb', 'local/changed')
    const { member, logs, snapshots } = await backUpTo('changed')
    await logs('saved a backup', 3)
    await member.stop()
    const [oldest, ...newer] = snapshots()
    mc('cp', `local/changed/${oldest}`, `local/changed/${newer.at(-1)}`)
    member.start(undefined, credentialsOf(ADMIN))
    const isNoticed = async () => member.log().includes('was changed after it was saved')
    await until('the change is logged', isNoticed, WAIT_MS)
  })
})
