// Goal: the Helm chart renders valid objects, rejects bad values, and is the source of the plain manifests. Method: `helm lint`
// and `helm template`; UPDATE_GOLDEN=1 rewrites the manifests. test/suites/kubernetes/chart.scenario.ts runs the chart on a cluster.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { given } from '../../../config/given.js'
import { expectGolden } from '../../../config/golden.js'
import { CHART, containerOf, helm, render } from '../support/helm.js'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const ON = { enabled: true }
const TLS = { tls: { enabled: true, secretName: 'tls' } }
/** Text that breaks a template unless it is quoted. */
const AWKWARD = `a: "b" 'c' #d {{ e }} $(f)\n- g`

const S3 = {
  bucket: 'b',
  prefix: 'a/b/',
  region: 'r',
  endpoint: 'http://s3:9000',
  secretName: 's3',
}
const EVERYTHING = {
  replicas: 7,
  image: { tag: '1', pullSecrets: ['123'] },
  persistence: { storageClass: 'true' },
  autoCompaction: { mode: 'revision', retention: 10_000_000 },
  tls: { enabled: true, peerSecretName: 'peer', certManager: ON },
  auth: { secretName: 'null' },
  backup: { enabled: true, interval: '1h30m', s3: S3 },
  restore: { s3: S3, path: 'old-0', identitySecretName: 'age', toRevision: 12_345_678_901 },
  antiAffinity: { type: 'required' },
  networkPolicy: ON,
  monitoring: { serviceMonitor: ON, alerts: ON, dashboard: ON },
  extraArgs: [`--cors=${AWKWARD}`],
  extraEnv: [{ name: 'A', value: AWKWARD }],
  podLabels: { team: '1' },
  podAnnotations: { note: AWKWARD },
  serviceAccountName: 'etcd',
  nodeSelector: { disk: 'ssd' },
  nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [] },
  tolerations: [{ operator: 'Exists' }],
  topologySpreadConstraints: [{ maxSkew: 1 }],
}

const HEADER = `# Generated from the Helm chart in examples/helm. To update:
# UPDATE_GOLDEN=1 npx vitest run --project interop test/suites/interop/operations/helm-chart.test.ts
#
# Three members with a volume each. Your nodes must be able to pull the image. See docs/operate/kubernetes.md.
`
const MANIFESTS = {
  'kubernetes.yaml':
    '# Clients connect to http://etcd-client:2379. For TLS, see kubernetes-tls.yaml.\n',
  'kubernetes-tls.yaml': `# Clients connect to https://etcd-client:2379 with a certificate signed by the CA. The Secret etcd-tls contains ca.crt, tls.crt
# and tls.key. The certificate needs serverAuth, clientAuth and the names localhost, etcd-client and *.etcd.NAMESPACE.svc.
`,
}

describeWith(['helm'], 'the Helm chart', () => {
  test('has the version of the package', () => {
    const { version } = JSON.parse(read('package.json'))
    const chart = parse(read('examples/helm/etcd-server/Chart.yaml'))
    expect(chart).toMatchObject({ version, appVersion: version })
  })

  test('passes helm lint, and its scripts parse', async () => {
    for (const values of [{}, EVERYTHING])
      expect(await helm(['lint', '--strict', CHART], values)).toContain('0 chart(s) failed')
    for (const script of ['start-member', 'prepare-release', 'test-cluster'])
      expect(spawnSync('bash', ['-n', join(CHART, `files/${script}.sh`)]).status).toBe(0)
  })

  test.each(Object.entries(MANIFESTS))('renders examples/%s', async (file, usage) => {
    const values = ['kubernetes.yaml', file].map((name) => `--values=${CHART}/../plain/${name}`)
    const text = await helm(['template', 'etcd', CHART, '--no-hooks', ...values])
    const manifest = HEADER + usage + text.replaceAll(/^(# Source: .*)?\n/gm, '')
    expect(manifest).not.toContain('.default.')
    expectGolden(`examples/${file}`, manifest)
  })

  test('has a copy of the example alert rules', () => {
    const rules = read('examples/prometheus-alerts.yml')
    expectGolden('examples/helm/etcd-server/files/alerts.yml', rules)
  })

  test('passes values on as they are', async () => {
    const objects = await render(EVERYTHING)
    const location = (path: string) => `s3://b/a/b/${path}?endpoint=http://s3:9000&region=r`
    expect(containerOf(objects.get('StatefulSet/db'))).toMatchObject({
      image: 'etcd-server:1',
      args: expect.arrayContaining([
        `--cors=${AWKWARD}`,
        '--auto-compaction-retention=10000000',
        `--backup-dir=${location('$(POD)')}`,
        '--peer-cert-file=/peer-tls/tls.crt',
      ]),
      env: expect.arrayContaining([
        { name: 'A', value: AWKWARD },
        {
          name: 'ETCD_ROOT_PASSWORD',
          valueFrom: { secretKeyRef: { name: 'null', key: 'password' } },
        },
      ]),
    })
    expect(containerOf(objects.get('Job/db-restore'))).toMatchObject({
      args: expect.arrayContaining([
        location('old-0'),
        '--identity-file=/identity/identity',
        '--to-revision=12345678901',
      ]),
    })
    expect(objects.get('ConfigMap/db-members')).toMatchObject({
      data: { REPLICAS: '7', ETCD_INITIAL_CLUSTER_STATE: 'existing' },
    })
    expect(JSON.stringify(objects.get('PrometheusRule/db'))).toMatch(
      /> 2 \* 5400 .*twice the interval of 1h30m|twice the interval of 1h30m.*> 2 \* 5400 /,
    )
    expect(objects.get('PrometheusRule/db')).toHaveProperty(
      'spec.groups.0.rules',
      expect.arrayContaining([
        expect.objectContaining({
          alert: 'EtcdMemberMissing',
          expr: expect.stringMatching(/< 7$/),
        }),
      ]),
    )
  })

  test.each<[string, object]>([
    ['by default', {}],
    ['without hooks', { ...TLS, removeMembersOnScaleDown: false }],
    ['with all features', { ...EVERYTHING, extraArgs: [] }],
  ])('gives a member settings that it accepts without a warning: %s', async (_, values) => {
    const objects = await render(values)
    const { args, env } = containerOf(objects.get('StatefulSet/db'))
    const { data } = (objects.get('ConfigMap/db-members') ?? {}) as { data?: object }
    const expand = (text: string): string =>
      text.replaceAll('$(POD)', 'db-0').replaceAll('$(NAMESPACE)', 'apps')
    const variables = env.map(({ name, value = 'from a reference' }) => [name, expand(value)])
    const outcome = given(args.map(expand), { ...data, ...Object.fromEntries(variables) })
    const notices = outcome.kind === 'run' ? outcome.notices : [{ level: 'refused', outcome }]
    expect(notices.filter(({ level }) => level !== 'info')).toEqual([])
  })

  test('scales without changing the pods or the certificate', async () => {
    const tls = { enabled: true, certManager: ON }
    const [three, five] = await Promise.all([3, 5].map((replicas) => render({ replicas, tls })))
    const { spec } = five?.get('StatefulSet/db') as { spec: object }
    expect(three?.get('StatefulSet/db')).toHaveProperty('spec', { ...spec, replicas: 3 })
    expect(three?.get('Certificate/db')).toHaveProperty('spec.secretName', 'db-tls')
    expect(three?.get('Certificate/db')).toEqual(five?.get('Certificate/db'))
  })

  test('passes the backup compression and encryption flags only if they are set', async () => {
    const flagsOf = async (backup: object) => {
      const objects = await render({ backup: { ...ON, ...backup } })
      const { args } = containerOf(objects.get('StatefulSet/db'))
      return args.filter((flag) => /^--backup-(compression|encryption)/.test(flag))
    }
    expect(await flagsOf({})).toEqual([])
    expect(
      await flagsOf({ compression: 'gzip', encryptionRecipients: ['age1a', 'age1b'] }),
    ).toEqual(['--backup-compression=gzip', '--backup-encryption-recipients=age1a,age1b'])
  })

  test('a restore leaves the revision bump to etcdutl, unless the amount is given', async () => {
    const bumpOf = async (more: object): Promise<number> => {
      const objects = await render({ restore: { existingClaim: 'c', path: 'p', ...more } })
      const job = JSON.stringify(objects.get('Job/db-restore'))
      return Number(/--bump-revision=(\d+)"/.exec(job)?.[1])
    }
    expect(await bumpOf({})).toBeNaN()
    for (const bumpRevision of [0, 5]) expect(await bumpOf({ bumpRevision })).toBe(bumpRevision)
  })

  test('renders with optional values set to null', async () => {
    const backup = { ...EVERYTHING.backup, compression: null, encryptionRecipients: null }
    const restore = { ...EVERYTHING.restore, identitySecretName: null }
    const objects = await render({ ...EVERYTHING, hookResources: null, backup, restore })
    expect(objects.has('StatefulSet/db')).toBe(true)
  })

  test.each<[object, object]>([
    [{ resources: null }, { memory: '256Mi' }],
    [{ resources: { limits: { cpu: 2 } } }, { memory: '256Mi', cpu: '500m' }],
    [{ hookResources: { limits: { cpu: 1 } } }, { cpu: 1 }],
  ])('with %j, gives the hook and the test pod the limits %j', async (values, limits) => {
    const objects = await render(values)
    expect(containerOf(objects.get('Job/db-scale-down'))).toHaveProperty('resources.limits', limits)
    expect(objects.get('Pod/db-test')).toHaveProperty('spec.containers.0.resources.limits', limits)
  })

  test('names the dashboard after the namespace and the release', async () => {
    const objects = await render({ monitoring: { dashboard: ON } })
    expect(objects.get('ConfigMap/db-dashboard')).toHaveProperty('data', {
      'etcd-server_apps_db.json': expect.stringContaining('"title": "etcd (apps/db)"'),
    })
  })

  test('never renders a network rule that admits everyone', async () => {
    const objects = await render({ networkPolicy: { enabled: true, clients: [], metrics: [] } })
    expect(objects.get('NetworkPolicy/db')).toHaveProperty('spec.ingress', [
      expect.objectContaining({ from: [{ podSelector: { matchLabels: { app: 'db' } } }] }),
      expect.objectContaining({ from: [{ podSelector: { matchLabels: { app: 'db-hook' } } }] }),
    ])
  })

  test.each<[object, string]>([
    [{ replicas: 4 }, 'replicas must be odd'],
    [{ replicas: 0 }, 'replicas'],
    [{ replica: 3 }, 'replica'],
    [{ fullnameOverride: 'a.b' }, 'cannot name the members'],
    [{ tls: ON }, 'needs a certificate'],
    [{ auth: { secretName: 'root' } }, 'Set networkPolicy.enabled=true'],
    [{ tls: { secretName: 'tls' } }, 'set tls.enabled=true'],
    [{ ...TLS, auth: { secretName: 'a b' } }, 'secretName'],
    [{ autoCompaction: { mode: 'revision' } }, 'must be a number of revisions'],
    [{ backup: { enabled: true, interval: '1d' } }, 'interval'],
    [{ backup: { s3: S3 } }, 'set backup.enabled=true'],
    [{ backup: { enabled: true, s3: S3, volume: { existingClaim: 'c' } } }, 'one destination'],
    [{ backup: { enabled: true, compression: 'zip' } }, 'compression'],
    [{ backup: { enabled: true, encryptionRecipients: ['AGE-SECRET-KEY-1A'] } }, 'Recipients'],
    [{ restore: { path: 'etcd-0' } }, 'has no source'],
    [{ restore: { existingClaim: 'c' } }, 'Set restore.path'],
    [{ restore: { existingClaim: 'c', path: 'p', toTime: '2026-01-01T00:00:00' } }, 'toTime'],
    [{ podLabels: { app: 'other' } }, 'podLabels must not contain app'],
  ])('rejects %j', async (values, message) => {
    await expect(render(values)).rejects.toThrow(message)
  })
})
