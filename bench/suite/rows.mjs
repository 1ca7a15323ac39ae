/**
 * The rows of the benchmark. `run` measures one round on a new cluster. `both` alternates between
 * running servers, and returns etcd's rounds and ours. `isLong` rows need `--full` or `--only`. The
 * chart shows the first metric of each row.
 */
import { alternatingSaves, restoreLoad } from '../lib/backup-load.mjs'
import { putRequest, rangeRequest } from '../lib/grpc-frames.mjs'
import { OURS, PEER, V2_PEER } from '../lib/servers.mjs'
import { manyKeys } from './options.mjs'
import * as workloads from './workloads.mjs'

export const METRICS = {
  perSecond: { name: 'throughput', unit: 'requests/s', better: 'higher' },
  p99Ms: { name: 'p99 latency', unit: 'ms', better: 'lower' },
  cpuMicros: { name: 'CPU time per request', unit: 'µs', better: 'lower' },
  megabytes: { name: 'RSS', unit: 'MB', better: 'lower' },
  idleMegabytes: { name: 'RSS after 12 s idle', unit: 'MB', better: 'lower' },
  kilobytes: { name: 'RSS per connection', unit: 'kB', better: 'lower' },
  milliseconds: { name: 'duration', unit: 'ms', better: 'lower' },
  startMs: { name: 'startup time', unit: 'ms', better: 'lower' },
}

const { key, value, put, overTls } = workloads
const SEQUENTIAL = { connections: 1, streams: 1 }
const keyCount = manyKeys.toLocaleString('en')

const group = (name, rows) =>
  rows.map((row) => ({
    group: name,
    peer: PEER,
    metrics: ['perSecond', 'p99Ms', 'cpuMicros'],
    ...row,
  }))

export const ROWS = [
  ...group('Writes', [
    { name: 'Put, 1,000 concurrent', run: put({ requests: 100_000 }) },
    { name: 'Put, 1,000 concurrent, 3 members', run: put({ requests: 60_000, members: 3 }) },
    { name: 'Put, 1,000 concurrent, authenticated', run: put({ requests: 100_000, isUser: true }) },
    {
      name: 'Put, 1,000 concurrent, 3 members, authenticated',
      isLong: true,
      run: put({ requests: 200_000, members: 3, isUser: true }),
    },
    {
      name: 'Put, sequential, 3 members, authenticated',
      isLong: true,
      run: put({ requests: 4_000, members: 3, isUser: true, ...SEQUENTIAL }),
    },
    { name: 'Put, sequential', run: put({ requests: 5_000, ...SEQUENTIAL }) },
    {
      name: 'Put, sequential, 3 members',
      run: put({ requests: 4_000, members: 3, ...SEQUENTIAL }),
    },
    {
      name: 'Put, 280 per second, 3 members',
      run: put({ requests: 2_800, members: 3, connections: 1, rate: 280 }),
      metrics: ['cpuMicros'],
    },
  ]),
  ...group(
    'Large values',
    [4, 16, 128].map((kibibytes) => ({
      name: `Put ${kibibytes} KiB, 50 concurrent`,
      run: workloads.largePut(kibibytes * 1024),
    })),
  ),
  ...group('Reads', [
    { name: 'Range, 1 key, linearizable', run: workloads.range(false) },
    { name: 'Range, 1 key, serializable', run: workloads.range(true) },
    {
      name: 'Range, 500 keys with values',
      run: workloads.page({ keysOnly: false, requests: 4_000 }),
    },
    {
      name: 'Range, 500 keys without values',
      run: workloads.page({ keysOnly: true, requests: 8_000 }),
    },
  ]),
  ...group('Watch', [
    {
      name: 'Watch, 1,000 watchers of 1 key',
      run: workloads.watch,
      metrics: ['perSecond', 'cpuMicros'],
      labels: { perSecond: { unit: 'events/s' }, cpuMicros: { name: 'CPU time per event' } },
    },
  ]),
  ...group('TLS', [
    { name: 'Put over TLS', run: overTls('Put', putRequest(key, value)) },
    { name: 'Range over TLS', run: overTls('Range', rangeRequest(key)) },
  ]),
  ...group('JSON gateway', [
    { name: 'JSON gateway put', both: workloads.gateway('put') },
    { name: 'JSON gateway range', both: workloads.gateway('range') },
  ]),
  ...group('v2 API', [
    { name: 'v2 PUT', peer: V2_PEER, both: workloads.v2(workloads.v2Put) },
    { name: 'v2 GET', peer: V2_PEER, both: workloads.v2(undefined) },
    {
      name: 'v2, 10,000 long polls',
      peer: V2_PEER,
      run: workloads.v2Waiters,
      metrics: ['megabytes'],
    },
  ]),
  ...group('Cold start and restart', [
    {
      name: 'Cold start, first 2,500 puts, 3 members',
      run: put({ requests: 2_500, members: 3, isCold: true, ...SEQUENTIAL }),
    },
    { name: 'Start, empty data directory', run: workloads.emptyStart, metrics: ['startMs'] },
    {
      name: 'Restart after SIGKILL, 300,000 keys',
      run: workloads.restart(300_000, 'SIGKILL'),
      metrics: ['startMs'],
    },
    {
      name: 'Restart after SIGTERM, 500,000 keys',
      isLong: true,
      run: workloads.restart(500_000, 'SIGTERM'),
      metrics: ['startMs'],
    },
  ]),
  ...group('Memory', [
    { name: 'Idle member', run: workloads.idle, metrics: ['megabytes'] },
    { name: 'Mixed load', run: workloads.mixed(1), metrics: ['megabytes', 'idleMegabytes'] },
    {
      name: 'Mixed load, mean of 3 members',
      isLong: true,
      run: workloads.mixed(3),
      metrics: ['megabytes', 'idleMegabytes'],
    },
    {
      name: '10,000 connections with 1 watch each',
      run: workloads.idleWatches,
      metrics: ['kilobytes'],
    },
  ]),
  ...group('Large backend', [
    {
      name: `Load and restart, ${keyCount} keys`,
      isLong: true,
      run: workloads.large,
      metrics: ['megabytes', 'startMs'],
    },
    {
      name: `Snapshot save, ${keyCount} keys`,
      isLong: true,
      both: () => alternatingSaves([PEER, OURS], manyKeys),
      metrics: ['milliseconds', 'p99Ms', 'megabytes'],
      labels: {
        p99Ms: { name: 'p99 latency of concurrent puts' },
        megabytes: { name: 'additional RSS' },
      },
    },
    {
      name: `Snapshot restore, ${keyCount} keys`,
      isLong: true,
      run: (kind) => restoreLoad(kind, manyKeys),
      metrics: ['milliseconds', 'startMs'],
    },
  ]),
]
