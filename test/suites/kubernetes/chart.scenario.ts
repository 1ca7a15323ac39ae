// Goal: no operation on the chart loses an acknowledged write or needs a manual step. Method: a real cluster, with a client that
// writes from another namespace throughout. The tests of each group build on each other.
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { LAST_RELEASE } from '../../../tools/check/releases.mjs'
import { OpensslAuthority } from '../interop/support/openssl-authority.js'
import { installOperatorSchemas } from './chart/operator-schemas.js'
import { CHART, certificate, createNamespace, putSecret, Release, TAG } from './chart/release.js'
import { S3_CREDENTIALS, S3_VALUES as s3, startS3 } from './chart/s3.js'
import { addVolumes, kubectl, startCluster, stopCluster } from './support/cluster.js'
import { ROOT, run } from './support/command.js'
import { buildImage, buildReleasedImage, type Image, VERSION } from './support/images.js'
import { Writer } from './support/writer.js'

const CLIENTS = 'clients'
/** Small requests, so that five members and a job fit on a small machine. */
const resources = { requests: { cpu: '10m', memory: '128Mi' } }

const directory = mkdtempSync(join(tmpdir(), 'chart-'))
let image: Image
let ca: OpensslAuthority

beforeAll(async () => {
  image = await buildImage(TAG)
  await startCluster({ images: [image, await buildReleasedImage()] })
  await addVolumes(1, 30)
  await createNamespace(CLIENTS)
  ca = new OpensslAuthority(join(directory, 'ca'))
})

afterAll(async () => {
  await stopCluster()
  rmSync(directory, { recursive: true })
})

/** Runs etcdctl in the pod of a writer, and so from another namespace. */
function remoteEtcdctl(pod: string, args: readonly string[]): Promise<string> {
  return kubectl(['exec', '--namespace', CLIENTS, pod, '--', 'etcdctl', ...args])
}
const CLIENT_TLS = ['--cacert=/tls/ca.crt', '--cert=/tls/tls.crt', '--key=/tls/tls.key']

describe('a release with TLS, authentication and backups', () => {
  const release = new Release('secure')
  const restored = new Release('secure', 'restored')
  const password = `a "b" $(HOME) 'c':d`
  const values = {
    resources,
    tls: { enabled: true, secretName: 'tls', peerSecretName: 'peer-tls' },
    auth: { secretName: 'root' },
    networkPolicy: { enabled: true, clients: [{ namespaceSelector: {} }] },
  }
  const dnsNames = [...release.dnsNames, ...restored.dnsNames]
  let peerCa: OpensslAuthority
  let writer: Writer

  async function issueCertificates(): Promise<string> {
    const client = certificate(ca, dnsNames)
    await putSecret('secure', 'tls', client)
    await putSecret('secure', 'peer-tls', certificate(peerCa, dnsNames))
    return client['tls.crt']
  }

  test('installs under the restricted policy, and logs no warnings', async () => {
    await createNamespace('secure')
    peerCa = new OpensslAuthority(join(directory, 'peer-ca'))
    await issueCertificates()
    await putSecret(CLIENTS, 'secure', certificate(ca, []))
    await putSecret('secure', 'root', { password })
    await release.install({ ...values, backup: { enabled: true } })
    await release.settled(3)
    writer = await Writer.start({
      name: 'secure',
      namespace: CLIENTS,
      image,
      endpoints: [`https://${release.address}`],
      tlsSecret: 'secure',
      user: 'root',
      password,
    })
    await writer.check(release.etcdctl)
    expect.soft(await release.warnings(release.podNames(3))).toEqual([])
    expect(await release.kubectl(['logs', 'etcd-0'])).not.toContain('$(HOME)')
  })

  test('passes helm test', async () => {
    expect(await release.helm('test', ['--logs'])).toContain('revoked')
  })

  test('serves another namespace under the advertised names, and only with a login', async () => {
    const flags = [`--endpoints=https://${release.address}`, ...CLIENT_TLS]
    const login = ['--user=root', `--password=${password}`]
    await remoteEtcdctl('secure', [...flags, ...login, 'endpoint', 'health', '--cluster'])
    await expect(remoteEtcdctl('secure', [...flags, 'get', 'a'])).rejects.toThrow('denied')
  })

  test('scales from 3 to 5 to 3 members, and restarts none of the others', async () => {
    const before = await release.pods()
    await release.upgrade({ replicas: 5 })
    await release.settled(5)
    await writer.check(release.etcdctl)
    // Two pods compete for one learner slot, and the winner is a member before it serves its peers.
    const expected = /too many learner members|not probed yet/
    const warnings = await release.warnings(release.podNames(5))
    expect.soft(warnings.filter((line) => !expected.test(line))).toEqual([])
    await release.upgrade({ replicas: 3 })
    await release.settled(3)
    await writer.check(release.etcdctl)
    expect(await release.pods()).toEqual(before)
  })

  test('rejects upgrades that would break the cluster', async () => {
    const plain = { enabled: false, secretName: '', peerSecretName: '' }
    await expect(release.upgrade({ tls: plain })).rejects.toThrow('tls.enabled cannot be changed')
    await expect(release.upgrade({ backup: { enabled: false } })).rejects.toThrow('cascade=orphan')
  })

  test('replaces a member that lost its volume', async () => {
    await release.loseVolume('etcd-1')
    await release.settled(3)
    await writer.check(release.etcdctl)
    await release.helm('test')
  })

  test('serves rotated certificates without a restart', async () => {
    const before = await release.pods()
    await issueCertificates()
    const expected = [ca, peerCa].map(({ directory }) => {
      const pem = readFileSync(join(directory, 'test.pem'))
      return new X509Certificate(pem).fingerprint256
    })
    const program = readFileSync(join(import.meta.dirname, 'chart', 'served-certificates.cjs'))
    for (const pod of release.podNames(3)) {
      await expect
        .poll(() => release.kubectl(['exec', pod, '--', 'node', '--eval', String(program)]))
        .toBe(expected.join('\n'))
    }
    await writer.check(release.etcdctl)
    expect(await release.pods()).toEqual(before)
  })

  test('is restored from its backup volume into a new release', async () => {
    const acknowledged = await release.backedUp(writer)
    await writer.stop()
    await release.uninstall()
    const restore = { existingClaim: 'backup-etcd-0', path: 'etcd-0' }
    await expect(release.install({ ...values, restore })).rejects.toThrow('needs empty volumes')
    await restored.install({ ...values, restore })
    await restored.settled(3)
    await writer.checkStored(restored.etcdctl, acknowledged)
    await restored.helm('test')
    await restored.uninstall()
  })
})

/** Applies an example manifest of the last release. */
async function applyReleased(release: Release, file: string): Promise<void> {
  await createNamespace(release.namespace)
  const manifest = await run('git', ['show', `${LAST_RELEASE.commit}:examples/${file}`])
  await release.kubectl(['apply', '--filename=-'], manifest.replace('cpu: 200m', 'cpu: 10m'))
  await release.kubectl(['rollout', 'status', 'statefulset/etcd', '--timeout=10m'])
}

const ADOPT = ['--take-ownership', '--force-conflicts']
const ORPHAN = ['delete', 'statefulset/etcd', '--cascade=orphan']

describe('the TLS manifest of the last release', () => {
  const release = new Release('adopted')
  let writer: Writer

  test('is adopted by the chart, which upgrades its members', async () => {
    await createNamespace('adopted')
    await putSecret('adopted', 'etcd-tls', certificate(ca, ['etcd-client', ...release.dnsNames]))
    await applyReleased(release, 'kubernetes-tls.yaml')
    const endpoints = [`https://${release.address}`]
    const name = 'adopted'
    await putSecret(CLIENTS, name, certificate(ca, []))
    writer = await Writer.start({
      name,
      namespace: CLIENTS,
      image,
      endpoints,
      tlsSecret: name,
    })
    const list = [`--endpoints=${endpoints}`, ...CLIENT_TLS, 'member', 'list']
    const before = await remoteEtcdctl(name, list)

    await release.kubectl(ORPHAN)
    await release.install({ resources, tls: { enabled: true, secretName: 'etcd-tls' } }, ADOPT)
    await release.settled(3)
    await writer.check(release.etcdctl)
    for (const id of Object.values(await release.memberIds())) expect(before).toContain(id)
    await remoteEtcdctl(name, [...list.slice(0, -2), 'endpoint', 'health', '--cluster'])

    await release.loseVolume('etcd-2')
    await release.settled(3)
    await writer.check(release.etcdctl)
  })

  test('recovers from a lost quorum as the manual describes', async () => {
    // Later writes may have been acknowledged by the two members that are about to be lost.
    const acknowledged = await writer.acknowledged()
    await writer.checkStored(release.etcdctl, acknowledged)
    await writer.stop()
    const lost = ['etcd-1', 'etcd-2'].flatMap((pod) => [`pvc/data-${pod}`, `pod/${pod}`])
    await release.kubectl(['delete', ...lost])

    const useStrategy = (type: string) => {
      const patch = JSON.stringify({ spec: { updateStrategy: { type, rollingUpdate: null } } })
      return release.kubectl(['patch', 'statefulset/etcd', `--patch=${patch}`])
    }
    const ready = (pods: string) =>
      expect
        .poll(() => release.kubectl(['wait', '--for=condition=Ready', 'pod', pods]))
        .toBeDefined()
    await useStrategy('OnDelete')
    await release.kubectl(['set', 'env', 'statefulset/etcd', 'ETCD_FORCE_NEW_CLUSTER=true'])
    await release.kubectl(['delete', 'pod/etcd-0'])
    await ready('etcd-0')
    await release.kubectl(['set', 'env', 'statefulset/etcd', 'ETCD_FORCE_NEW_CLUSTER-'])
    await ready('--selector=app=etcd')
    await useStrategy('RollingUpdate')
    // The template is the original one again, so `rollout status` does not wait for this pod.
    await expect
      .poll(() => release.kubectl(['get', 'pod/etcd-0', '--output=json']))
      .not.toContain('ETCD_FORCE_NEW_CLUSTER')
    await ready('etcd-0')
    await release.settled(3)
    await writer.checkStored(release.etcdctl, acknowledged)
  })

  test('gets backup volumes as the manual describes', async () => {
    await release.kubectl(ORPHAN)
    await release.helm('upgrade', [CHART, '--reuse-values', '--set=backup.enabled=true'])
    for (const pod of release.podNames(3)) {
      await release.kubectl(['delete', `pod/${pod}`])
      await expect.poll(() => release.kubectl(['exec', pod, '--', 'ls', '/backup'])).toBeDefined()
      await release.kubectl(['wait', '--for=condition=Ready', `pod/${pod}`, '--timeout=5m'])
    }
    await release.settled(3)
    await release.uninstall()
  })
})

describe('the plain manifest of the last release', () => {
  const release = new Release('plain')
  let writer: Writer

  test('is upgraded by applying the current one', async () => {
    await applyReleased(release, 'kubernetes.yaml')
    const endpoints = [`http://${release.address}`]
    writer = await Writer.start({ name: 'plain', namespace: CLIENTS, image, endpoints })
    const before = await release.memberIds()
    const manifest = readFileSync(join(ROOT, 'examples', 'kubernetes.yaml'), 'utf8')
      .replace(`etcd-server:${VERSION}`, `etcd-server:${TAG}`)
      .replace('cpu: 200m', 'cpu: 10m')
    await release.kubectl(['apply', '--filename=-'], manifest)
    await release.settled(3)
    await writer.check(release.etcdctl)
    expect(await release.memberIds()).toEqual(before)
    await remoteEtcdctl('plain', [`--endpoints=${endpoints}`, 'endpoint', 'health', '--cluster'])
  })

  test('is adopted with backups to S3', async () => {
    await putSecret('plain', 's3', S3_CREDENTIALS)
    await expect(release.install({}, ADOPT)).rejects.toThrow('cascade=orphan')
    await release.kubectl(ORPHAN)
    await expect(release.install({ replicas: 1 }, ADOPT)).rejects.toThrow('has more members')
    await startS3(image)
    await release.install({ resources, backup: { enabled: true, s3 } }, ADOPT)
    await release.settled(3)
    await writer.check(release.etcdctl)
  })

  test('scales to one member, and is rolled back to three on the old volumes', async () => {
    await release.upgrade({ replicas: 1 })
    await release.settled(1)
    await writer.check(release.etcdctl)
    await release.helm('rollback', ['--wait', '--timeout=10m'])
    await release.settled(3)
    await writer.check(release.etcdctl)
  })

  test('is restored from S3 into a new release', async () => {
    const acknowledged = await release.backedUp(writer)
    await writer.stop()
    await release.uninstall()
    const restored = new Release('plain', 'restored')
    await restored.install({ resources, replicas: 1, restore: { s3, path: 'etcd-0' } })
    await restored.settled(1)
    await writer.checkStored(restored.etcdctl, acknowledged)
    await restored.uninstall()
  })
})

test('the objects for cert-manager and the Prometheus operator match their schemas', async () => {
  await installOperatorSchemas()
  const enabled = { enabled: true }
  const monitoring = { serviceMonitor: enabled, alerts: enabled, dashboard: enabled }
  const release = new Release('default')
  for (const issuerRef of [{}, { name: 'company', kind: 'ClusterIssuer' }]) {
    const tls = { enabled: true, certManager: { enabled: true, issuerRef } }
    const values = JSON.stringify({ tls, monitoring })
    const manifest = await release.helm('template', [CHART, '--values=-'], values)
    const flags = ['--dry-run=server', '--validate=strict', '--filename=-']
    const created = await release.kubectl(['create', ...flags], manifest)
    expect(created).toMatch(/certificate\..*prometheusrule\..*servicemonitor\./s)
  }
})
