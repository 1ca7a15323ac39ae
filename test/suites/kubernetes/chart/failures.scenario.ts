// Goal: no Helm command, finished or interrupted, costs the quorum or the backups. Method: with Helm 3 and Helm 4, the last
// released chart is upgraded in a namespace with a CPU quota, while a client writes. The tests of each group build on each other.
import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../../tools/check/releases.mjs'
import { addVolumes, onNode, startCluster, stopCluster } from '../support/cluster.js'
import { ROOT, run } from '../support/command.js'
import { buildImage, buildReleasedImage, type Image } from '../support/images.js'
import { Writer } from '../support/writer.js'
import { CHART, createNamespace, putSecret, Release, TAG } from './release.js'

const WAIT = ['--wait', '--timeout=10m']
const REUSE = [CHART, '--reuse-values']
const resources = { requests: { cpu: '10m', memory: '128Mi' }, limits: { cpu: 1 } }
let image: Image

beforeAll(async () => {
  image = await buildImage(TAG)
  await startCluster({ images: [image, await buildReleasedImage()] })
  await addVolumes(1, 30)
})

afterAll(stopCluster)

describe.each([
  ['Helm 3', 'helm-3'],
  ['Helm 4', 'helm'],
])('%s', (_, program) => {
  const namespace = `failures-${program}`
  const release = new Release(namespace, 'etcd', program)
  let writer: Writer

  async function healthy(count: number): Promise<void> {
    await release.settled(count)
    await writer.check(release.etcdctl)
  }
  const hookLog = () => release.kubectl(['logs', 'job/etcd-scale-down'])
  /** Also runs the command that the hook advises. */
  async function expectRejectedRollback(revision: string, reason: string): Promise<void> {
    await expect(release.helm('rollback', [revision])).rejects.toThrow(reason)
    const [, advice = ''] = /Helm command: kubectl (.*)/.exec(await hookLog()) ?? []
    expect(await release.kubectl(advice.split(' '))).toContain('deleted')
  }
  const useStrategy = (type: string) => {
    const patch = JSON.stringify({ spec: { updateStrategy: { type, rollingUpdate: null } } })
    return release.kubectl(['patch', 'statefulset/etcd', `--patch=${patch}`])
  }
  const ready = (pod: string, value = 'True') =>
    expect
      .poll(() => release.kubectl(['wait', `--for=condition=Ready=${value}`, `pod/${pod}`]))
      .toBeDefined()

  test('upgrades the last released chart with its values, after a scale-down of it was interrupted', async () => {
    // Nodes see the files of this checkout.
    const directory = join(ROOT, '.tmp', 'kubernetes', namespace)
    mkdirSync(directory, { recursive: true })
    await run('git', ['archive', `--output=${directory}/chart.tar`, LAST_RELEASE.commit, CHART])
    await run('tar', ['-C', directory, '-xf', `${directory}/chart.tar`])
    const released = join(directory, CHART)
    await createNamespace(namespace)
    const values = { resources, image: { tag: LAST_RELEASE.version }, backup: { enabled: true } }
    await release.helm('install', [released, '--values=-', ...WAIT], JSON.stringify(values))
    const endpoints = [`http://${release.address}`]
    writer = await Writer.start({ name: namespace, namespace: 'default', image, endpoints })
    const before = await release.memberIds()
    const scaleDown = [released, '--reuse-values', '--set=replicas=1,image.tag=missing']
    await release.interrupt('upgrade', scaleDown, { signal: 'INT', phase: 'Pending' })
    rmSync(directory, { recursive: true })

    await release.kubectl(['create', 'quota', 'compute', '--hard=limits.cpu=8'])
    await release.upgrade({ image: { tag: TAG } })
    await healthy(3)
    expect(await release.memberIds()).toEqual(before)
  })

  test('passes helm test after an interrupted one', async () => {
    await release.interrupt('test', [], { signal: 'KILL', phase: 'Pending' })
    await release.helm('test')
  })

  test('starts every member after a scale-down whose hook never ran', async () => {
    const flags = [...REUSE, '--set=replicas=1,image.tag=missing']
    await release.interrupt('upgrade', flags, { signal: 'INT', phase: 'Pending' })
    const before = await release.memberIds()
    await release.kubectl(['delete', 'pods', '--selector=app=etcd'])
    await healthy(3)
    expect(await release.memberIds()).toEqual(before)
  })

  test('regains the members that the hook of a killed scale-down removed', async () => {
    const revision = await release.revision()
    const flags = [...REUSE, '--set=replicas=1']
    await release.interrupt('upgrade', flags, { signal: 'KILL', phase: 'Pending' })
    await expect.poll(hookLog).toContain('reduced to 1')
    await writer.check(release.etcdctl)
    await healthy(3)
    // Helm accepts no upgrade while the killed one is pending.
    await release.helm('rollback', [revision, ...WAIT])
  })

  test('rolls back an upgrade that keeps the last member from starting', async () => {
    const revision = await release.revision()
    const before = (await release.pods()).slice(0, 2)
    await release.helm('upgrade', [...REUSE, '--set=extraArgs={--no-such-flag}'])
    await ready('etcd-2', 'False')
    await release.helm('rollback', [revision, ...WAIT])
    await healthy(3)
    expect((await release.pods()).slice(0, 2)).toEqual(before)
  })

  test('stops no second member, and upgrades as the manual describes while one is down', async () => {
    const revision = await release.revision()
    const claim = ['get', 'pvc/data-etcd-1', '--output=jsonpath={.spec.volumeName}']
    const path = `/var/lib/volumes/${await release.kubectl(claim)}`
    await onNode(1, ['mv', path, `${path}.away`])
    await release.kubectl(['delete', 'pod/etcd-1'])
    await ready('etcd-1', 'False')
    const before = await release.pods()
    const change = '--set=autoCompaction.retention=2h'
    await expect(release.helm('upgrade', [...REUSE, change])).rejects.toThrow('etcd-1 is not ready')
    await expectRejectedRollback(revision, 'etcd-1 is not ready')

    await useStrategy('OnDelete')
    await release.helm('upgrade', [...REUSE, change, '--no-hooks'])
    await writer.check(release.etcdctl)
    expect(await release.pods()).toEqual(before)
    await onNode(1, ['mv', `${path}.away`, path])
    await release.kubectl(['delete', 'pod/etcd-1'])
    await ready('etcd-1')
    await useStrategy('RollingUpdate')
    await healthy(3)
  })

  test('rolls back past authentication only after it was disabled', async () => {
    const revision = await release.revision()
    await putSecret(namespace, 'root', { password: 'secret' })
    await release.upgrade({ auth: { secretName: 'root' }, networkPolicy: { enabled: true } })
    await release.settled(3)
    const before = await release.pods()
    await expectRejectedRollback(revision, 'has no auth.secretName')
    expect(await release.pods()).toEqual(before)
    await release.etcdctl(['auth', 'disable'])
    await release.helm('rollback', [revision, ...WAIT])
    await healthy(3)
  })

  test('finishes an interrupted rollback from five members to three', async () => {
    const revision = await release.revision()
    await release.upgrade({ replicas: 5 })
    await healthy(5)
    await release.interrupt('rollback', [revision], { signal: 'INT', phase: 'Running' })
    await release.helm('rollback', [revision, ...WAIT])
    await healthy(3)
  })

  test('is reinstalled only with a pod for every volume', async () => {
    await release.uninstall()
    const values = { resources, backup: { enabled: true, logInterval: '1s' } }
    await expect(release.install(values)).rejects.toThrow('Install with replicas=5')
    await release.kubectl(['delete', 'pvc', 'data-etcd-3', 'data-etcd-4'])
    await release.install(values)
    await healthy(3)
  })

  test('keeps the backups when the data is discarded, and repeats an interrupted restore', async () => {
    const acknowledged = await release.backedUp(writer)
    await writer.stop()
    await release.uninstall()
    const manual = readFileSync(join(ROOT, 'docs/operate/kubernetes.md'), 'utf8')
    const [, discard = ''] = /discard the data.*?`kubectl ([^`]*)`/.exec(manual) ?? []
    await release.kubectl(discard.split(' '))

    const restore = { existingClaim: 'backup-etcd-0', path: 'etcd-0' }
    const values = Object.entries({ resources, restore, image: { tag: TAG } })
    const flags = [
      CHART,
      ...values.map(([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`),
    ]
    await release.interrupt('install', flags, { signal: 'INT', phase: 'Pending' })
    await release.helm('uninstall')
    await release.kubectl(['delete', 'job/etcd-restore', 'pvc/data-etcd-0'])
    await release.install({ resources, restore })
    await release.settled(3)
    await writer.checkStored(release.etcdctl, acknowledged)
    await release.uninstall()
  })
})

test('compressed and encrypted backups are restored only with their identity', async () => {
  const namespace = 'encrypted'
  await createNamespace(namespace)
  const identity = await generateIdentity()
  const encryptionRecipients = [await identityToRecipient(identity)]
  const backup = { enabled: true, logInterval: '1s', compression: 'gzip', encryptionRecipients }
  const release = new Release(namespace)
  await release.install({ resources, replicas: 1, backup })
  const endpoints = [`http://${release.address}`]
  const writer = await Writer.start({ name: namespace, namespace: 'default', image, endpoints })
  const acknowledged = await release.backedUp(writer)
  await writer.stop()
  await release.uninstall()

  const restore = { existingClaim: 'backup-etcd-0', path: 'etcd-0' }
  const keyless = new Release(namespace, 'keyless')
  await expect(keyless.install({ resources, replicas: 1, restore })).rejects.toThrow('restore')
  expect(await keyless.kubectl(['logs', 'job/keyless-restore'])).toContain('is encrypted')

  await putSecret(namespace, 'age', { identity })
  const restored = new Release(namespace, 'restored')
  await restored.install({
    resources,
    replicas: 1,
    restore: { ...restore, identitySecretName: 'age' },
  })
  await writer.checkStored(restored.etcdctl, acknowledged)
  await restored.uninstall()
})
