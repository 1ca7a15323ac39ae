/** The columns of the table. */
import { join } from 'node:path'
import { ROOT } from '../../support/member-process.js'
import { placeOf, type Requirement } from '../../support/requirements.js'

/** `nginx` is an HTTP/1.1 proxy, and `grpc-pass` is nginx as a gRPC proxy. Both have the manual's configuration. */
export type Route = 'direct' | 'proxied' | 'tls' | 'nginx' | 'grpc-pass'

export interface Client {
  readonly name: string
  readonly api: 'grpc' | 'json' | 'v2'
  readonly command: readonly string[]
  readonly needs: readonly Requirement[]
  readonly environment?: Readonly<Record<string, string>>
  /** By default `direct`. `proxied` is the tested server's own gRPC proxy. */
  readonly route?: Route
  /** It lists and watches by itself, so it takes no start revision and gets no previous values. */
  readonly isCache?: boolean
  /** It accepts a password while authentication is disabled, and logs in when that changes. */
  readonly logsInLater?: boolean
  /** It lists the members before it logs in, which etcd 3.7 and this server reject if authentication is enabled. */
  readonly startsAnonymously?: boolean
  /** Its application cannot see that a watch has ended, with any server. */
  readonly hidesEnd?: boolean
}

const DRIVERS = join(ROOT, 'test/suites/interop/support/clients/drivers')
const node = (file: string): string[] => [process.execPath, join(DRIVERS, file)]
/** The libraries and their dependencies are Debian's. */
const python = (file: string): string[] => ['/usr/bin/python3', '-B', join(DRIVERS, file)]

const go = (version: string): Client => ({
  name: `go-${version}`,
  api: 'grpc',
  command: [`clientv3-calls-${version}`, 'driver'],
  needs: [`clientv3-calls-${version}`],
  logsInLater: true,
})

const patroni = (version: string): Client => ({
  name: `patroni-${version}`,
  api: 'json',
  command: python('patroni_driver.py'),
  needs: ['patroni', `python-patroni-${version}`],
  environment: { PYTHONPATH: placeOf(`python-patroni-${version}`) },
  isCache: true,
  logsInLater: true,
})

const ours: Client = {
  name: 'ours',
  api: 'grpc',
  command: node('ours.mjs'),
  needs: [],
  logsInLater: true,
}

const etcd3gw: Client = {
  name: 'etcd3gw-debian',
  api: 'json',
  command: python('etcd3gw_driver.py'),
  needs: ['python3-etcd3gw'],
  hidesEnd: true,
}

/** Unlike Debian's version, it skips a chunk that is only a newline. */
const newEtcd3gw: Client = {
  ...etcd3gw,
  name: 'etcd3gw-2.8.0',
  needs: ['python3-etcd3gw', 'python-etcd3gw-2.8.0'],
  environment: { PYTHONPATH: placeOf('python-etcd3gw-2.8.0') },
}

const lastLine: Client = {
  name: 'last-line',
  api: 'json',
  command: node('last-line.mjs'),
  needs: [],
}

const via = (route: Route, client: Client): Client => ({
  ...client,
  name: `${client.name}-${route}`,
  route,
})

export const CLIENTS: readonly Client[] = [
  ...[go('3.5'), go('3.7'), ours].flatMap((client) => [client, via('proxied', client)]),
  {
    name: 'jetcd',
    api: 'grpc',
    command: ['jetcd-client', 'driver'],
    needs: ['jetcd-client'],
    // These halve the CPU time of a short run.
    environment: { JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' },
  },
  {
    name: 'python-etcd3',
    api: 'grpc',
    command: python('etcd3_driver.py'),
    needs: ['python3-etcd3'],
  },
  { name: 'etcd3', api: 'grpc', command: node('etcd3.mjs'), needs: [] },
  etcd3gw,
  newEtcd3gw,
  { ...patroni('4.0.4'), startsAnonymously: true },
  patroni('4.1.6'),
  { name: 'single-frames', api: 'json', command: node('single-frames.mjs'), needs: [] },
  { name: 'python-etcd', api: 'v2', command: python('etcd_driver.py'), needs: ['python3-etcd'] },
  via('nginx', lastLine),
  via('nginx', patroni('4.1.6')),
  via('tls', lastLine),
  via('tls', newEtcd3gw),
  via('grpc-pass', go('3.7')),
  via('grpc-pass', ours),
]
