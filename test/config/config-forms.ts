/**
 * The settings that Kubernetes distributions and etcd's samples use, rewritten for local addresses.
 */
export interface FormPlaces {
  readonly directory: string
  /** `127.0.0.1:port`; each form uses those that it needs. */
  readonly client: string
  readonly peer: string
  readonly metrics: string
  readonly pages: string
  readonly caFile: string
  readonly certFile: string
  readonly keyFile: string
}

/** One way to configure a member: flags, environment variables, and a `--config-file`. */
export interface ConfigForm {
  readonly name: string
  /** Whether clients connect over TLS. */
  readonly isSecure: boolean
  /** Whether the metrics and health endpoints have a separate port. */
  readonly hasPagesApart?: boolean
  readonly flags?: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  readonly yaml?: string
}

const common = (place: FormPlaces, scheme: string): readonly string[] => [
  '--name=n1',
  `--data-dir=${place.directory}/data`,
  `--listen-client-urls=${scheme}://${place.client}`,
  `--advertise-client-urls=${scheme}://${place.client}`,
  `--listen-peer-urls=${scheme}://${place.peer}`,
  `--initial-advertise-peer-urls=${scheme}://${place.peer}`,
  `--initial-cluster=n1=${scheme}://${place.peer}`,
]

const tlsFlags = ({ caFile, certFile, keyFile }: FormPlaces): readonly string[] =>
  ['', 'peer-'].flatMap((side) => [
    `--${side}trusted-ca-file=${caFile}`,
    `--${side}cert-file=${certFile}`,
    `--${side}key-file=${keyFile}`,
    `--${side}client-cert-auth=true`,
  ])

const variables = (flags: readonly string[]): Readonly<Record<string, string>> =>
  Object.fromEntries(
    flags.map((flag) => {
      const [name = '', ...text] = flag.replace(/^--/, '').split('=')
      return [`ETCD_${name.toUpperCase().replaceAll('-', '_')}`, text.join('=')]
    }),
  )

const sample = (
  place: FormPlaces,
): string => `# A configuration with every key that people know from etcd's sample.
name: 'n1'
data-dir: ${place.directory}/data
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://${place.peer}
listen-client-urls: http://${place.client}
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://${place.peer}
advertise-client-urls: http://${place.client}
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
  allowed-cn:
  allowed-hostname:
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`

const fileOfK3s = (place: FormPlaces): string => {
  const tls = [
    `  cert-file: ${place.certFile}`,
    '  client-cert-auth: true',
    `  key-file: ${place.keyFile}`,
    `  trusted-ca-file: ${place.caFile}`,
  ].join('\n')
  return `advertise-client-urls: https://${place.client}
client-transport-security:
${tls}
data-dir: ${place.directory}/data
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 500
initial-advertise-peer-urls: https://${place.peer}
initial-cluster: n1-1a2b3c4d=https://${place.peer}
initial-cluster-state: new
listen-client-http-urls: https://${place.pages}
listen-client-urls: https://${place.client}
listen-metrics-urls: http://${place.metrics}
listen-peer-urls: https://${place.peer}
log-outputs:
- stderr
logger: zap
name: n1-1a2b3c4d
peer-transport-security:
${tls}
snapshot-count: 10000
`
}

/** Every configuration form, for these addresses and paths. */
export function configForms(place: FormPlaces): readonly ConfigForm[] {
  const secure = [...common(place, 'https'), ...tlsFlags(place)]
  const metrics = `--listen-metrics-urls=http://${place.metrics}`
  const checks = ['--experimental-initial-corrupt-check=true', '--snapshot-count=10000']
  const progress = '--experimental-watch-progress-notify-interval=5s'
  const suites =
    '--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'
  return [
    { name: 'sample file', isSecure: false, yaml: sample(place) },
    {
      name: 'Procfile',
      isSecure: false,
      flags: [
        ...common(place, 'http'),
        '--initial-cluster-token=etcd-cluster-1',
        ...[
          '--initial-cluster-state=new',
          '--enable-pprof',
          '--logger=zap',
          '--log-outputs=stderr',
        ],
      ],
    },
    { name: 'kubeadm', isSecure: true, flags: [...secure, metrics, ...checks, progress] },
    {
      name: 'kubeadm with etcd 3.6',
      isSecure: true,
      flags: [
        ...[...secure, metrics, '--feature-gates=InitialCorruptCheck=true'],
        ...['--watch-progress-notify-interval=5s', '--snapshot-count=10000'],
      ],
    },
    { name: 'k3s and RKE2', isSecure: true, hasPagesApart: true, yaml: fileOfK3s(place) },
    {
      name: 'Talos',
      isSecure: true,
      flags: [
        ...[...secure, ...checks, progress, '--auto-tls=false', '--peer-auto-tls=false'],
        ...['--experimental-compact-hash-check-enabled=true', '--initial-cluster-state=new'],
      ],
    },
    {
      name: 'OpenShift',
      isSecure: true,
      flags: [...secure, ...checks, metrics, suites, '--metrics=extensive', '--logger=zap'],
      environment: variables([
        ...['--enable-pprof=true', '--experimental-max-learners=3', '--socket-reuse-address=true'],
        ...['--experimental-warning-apply-duration=200ms', '--quota-backend-bytes=8589934592'],
        ...[progress, '--election-timeout=1000', '--heartbeat-interval=100'],
        '--tls-min-version=TLS1.2',
      ]),
    },
    {
      name: 'kubespray',
      isSecure: true,
      environment: variables([
        ...[...secure, metrics, '--metrics=basic', '--initial-cluster-state=new', '--proxy=off'],
        ...['--initial-cluster-token=k8s_etcd', '--election-timeout=5000', '--enable-v2=true'],
        ...['--heartbeat-interval=250', '--auto-compaction-retention=8'],
        ...['--experimental-initial-corrupt-check=true', '--snapshot-count=100000'],
      ]),
    },
  ]
}
