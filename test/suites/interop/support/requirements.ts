import { existsSync } from 'node:fs'
import { describe } from 'vitest'
import {
  DAEMON_BUILT,
  ETCD,
  ETCD_23,
  ETCD_35,
  ETCD_36,
  ETCD_37,
  ETCDCTL_23,
  ETCDCTL_35,
  ETCDCTL_36,
  ETCDCTL_37,
  ETCDUTL_35,
  ETCDUTL_36,
  ETCDUTL_37,
  GO_READS,
  OURS,
  onPath,
  type ReleasedKind,
} from './member-process.js'

/** What a test may need besides Node and npm, and the file that shows that it is installed. */
const places = {
  daemon: OURS[1] === undefined ? OURS[0] : DAEMON_BUILT,
  etcd: ETCD,
  etcdctl: '/usr/bin/etcdctl',
  'etcd-2.3': ETCD_23,
  'etcdctl-2.3': ETCDCTL_23,
  'etcd-3.5': ETCD_35,
  'etcdctl-3.5': ETCDCTL_35,
  'etcdutl-3.5': ETCDUTL_35,
  'etcd-3.6': ETCD_36,
  'etcdctl-3.6': ETCDCTL_36,
  'etcdutl-3.6': ETCDUTL_36,
  'etcd-3.7': ETCD_37,
  'etcdctl-3.7': ETCDCTL_37,
  'etcdutl-3.7': ETCDUTL_37,
  chromium: onPath('chromium'),
  'firefox-esr': onPath('firefox-esr'),
  'webkit2gtk-driver': onPath('WebKitWebDriver'),
  xvfb: onPath('Xvfb'),
  h2load: onPath('h2load'),
  promtool: onPath('promtool'),
  helm: onPath('helm'),
  go: onPath('go'),
  'go-client': onPath('go-client'),
  'jetcd-client': onPath('jetcd-client'),
  'clientv3-tests': onPath('clientv3-tests/integration/clientv3'),
  nginx: '/usr/sbin/nginx',
  haproxy: '/usr/sbin/haproxy',
  'python3-grpcio': '/usr/lib/python3/dist-packages/grpc/__init__.py',
  'go-reads': GO_READS,
  'go-verifies': onPath('go-verifies'),
  'python3-etcd3': '/usr/lib/python3/dist-packages/etcd3/__init__.py',
  'python3-etcd3gw': '/usr/lib/python3/dist-packages/etcd3gw/__init__.py',
  'python3-etcd': '/usr/lib/python3/dist-packages/etcd/__init__.py',
  'vip-manager': '/usr/bin/vip-manager',
  patroni: '/usr/bin/patroni',
  'postgresql-15': '/usr/lib/postgresql/15/bin/postgres',
  iproute2: '/usr/sbin/ip',
  'etcd-discovery': '/usr/bin/discovery.etcd.io',
  dnsmasq: '/usr/sbin/dnsmasq',
  unshare: '/usr/bin/unshare',
  ip: '/usr/sbin/ip',
  'ruby-foreman': '/usr/bin/foreman',
  openssl: '/usr/bin/openssl',
  age: '/usr/bin/age',
  tmux: '/usr/bin/tmux',
  zsh: '/usr/bin/zsh',
  fish: '/usr/bin/fish',
} as const

export type Requirement =
  | keyof typeof places
  | `etcd-${ReleasedKind}`
  | `clientv3-calls-${string}`
  | `python-${string}`

/** The path of a requirement; '' if it is not found. */
export const placeOf = (need: Requirement): string =>
  (places as Partial<Record<Requirement, string>>)[need] ?? onPath(need)

/** What of `needs` is missing on this machine. */
export function missing(needs: readonly Requirement[]): readonly Requirement[] {
  return needs.filter((need) => !existsSync(placeOf(need)))
}

/**
 * A `describe` that is skipped if a requirement is missing, with a title that names it. With
 * CI=true it runs anyway and fails, because CI installs everything.
 */
export function describeWith(needs: readonly Requirement[], title: string, body: () => void): void {
  const absent = missing(needs)
  if (absent.length === 0) describe(title, body)
  else if (process.env.CI === 'true') describe(`${title} (missing: ${absent.join(', ')})`, body)
  else describe.skip(`${title} (skipped, missing: ${absent.join(', ')})`, body)
}
