/**
 * The cost of an automatic backup in each encoding: its duration and size, the member's memory, and
 * the latency of small puts meanwhile. The backend holds generated Kubernetes Pods.
 */
import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { putRequest } from '../lib/grpc-frames.mjs'
import { openSession, unary } from '../lib/load.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { cpuSeconds, OURS, residentBytes, startCluster } from '../lib/servers.mjs'

const { megabytes } = parseCommandLine({
  description:
    'Measures automatic backups with and without gzip and age. Run `npm run build` first.',
  options: { megabytes: { type: 'number', default: 1000, describe: 'size of all values' } },
})
const PUT = '/etcdserverpb.KV/Put'
const WRITERS = 64
/** The member's first backup starts after this interval. The puts before it are the baseline. */
const INTERVAL_SECONDS = 20
const SAMPLE_MS = 50

const hex = (bytes) => randomBytes(bytes).toString('hex')
const time = () => new Date(1.7e12 + randomInt(1e10)).toISOString()
const address = () => `10.${randomInt(256)}.${randomInt(256)}.${randomInt(256)}`
const fieldsOf = (object) =>
  Object.fromEntries(
    Object.entries(object).map(([name, value]) => [
      `f:${name}`,
      typeof value === 'object' ? fieldsOf(value) : {},
    ]),
  )

/** A Pod as JSON, with managed fields and with random ids, digests, addresses and times. */
function pod(name, app) {
  const image = `registry.example/${app}@sha256:${hex(32)}`
  const volume = `kube-api-access-${hex(3)}`
  const container = {
    ...{ name: app, image, imagePullPolicy: 'IfNotPresent' },
    env: ['DATABASE', 'CACHE', 'QUEUE'].map((name) => ({ name, value: address() })),
    resources: { requests: { cpu: `${randomInt(900)}m`, memory: `${randomInt(900)}Mi` } },
    volumeMounts: [{ name: volume, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }],
  }
  const spec = {
    containers: [container],
    nodeName: `node-${randomInt(500)}`,
    restartPolicy: 'Always',
  }
  const status = {
    ...{ phase: 'Running', hostIP: address(), podIP: address(), startTime: time() },
    conditions: ['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map((type) => {
      return { type, status: 'True', lastTransitionTime: time() }
    }),
    containerStatuses: [{ name: app, ready: true, image, containerID: `containerd://${hex(32)}` }],
  }
  const metadata = {
    ...{ name, uid: randomUUID(), creationTimestamp: time(), labels: { app, hash: hex(5) } },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: app, uid: randomUUID() }],
    managedFields: [{ manager: 'kubelet', time: time(), fieldsV1: fieldsOf({ spec, status }) }],
  }
  return Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec, status }))
}

async function fillWithPods(port) {
  const session = openSession(port)
  let bytes = 0
  const writer = async () => {
    while (bytes < megabytes * 1e6) {
      const app = `app-${randomInt(300)}`
      const name = `${app}-${hex(8)}`
      const value = pod(name, app)
      bytes += value.length
      await unary(session, PUT, putRequest(Buffer.from(`/registry/pods/default/${name}`), value))
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, writer))
  session.destroy()
}

/** Sends sequential puts until `isOver()`, and returns their latency percentiles, ms. */
async function latencies(session, isOver) {
  const message = putRequest(Buffer.from('bench/key'), Buffer.alloc(256, 120))
  const times = []
  while (!isOver()) {
    const startedMs = performance.now()
    await unary(session, PUT, message)
    times.push(performance.now() - startedMs)
  }
  times.sort((a, b) => a - b)
  return [0.5, 0.99].map((share) => times[Math.floor(times.length * share)]?.toFixed(1)).join(' / ')
}

async function measure({ port, members: [{ child }] }, directory) {
  const session = openSession(port)
  let [names, peakBytes] = [[], 0]
  const sampler = setInterval(() => {
    names = readdirSync(directory)
    peakBytes = Math.max(peakBytes, residentBytes(child.pid))
  }, SAMPLE_MS)
  const saved = () => names.find((name) => /\.db(\.gz)?(\.age)?$/.test(name))
  const before = await latencies(session, () => names.some((name) => name.includes('.db')))
  const start = { ms: performance.now(), cpu: cpuSeconds(child.pid), rss: residentBytes(child.pid) }
  peakBytes = start.rss
  const during = await latencies(session, () => saved() !== undefined)
  clearInterval(sampler)
  session.destroy()
  return {
    'size, MB': Math.round(statSync(join(directory, saved())).size / 1e6),
    seconds: Math.round((performance.now() - start.ms) / 1000),
    'CPU seconds': Math.round(cpuSeconds(child.pid) - start.cpu),
    'added RSS, MB': Math.round((peakBytes - start.rss) / 1e6),
    'put p50 / p99 before, ms': before,
    'put p50 / p99 during, ms': during,
  }
}

const gzip = '--backup-compression=gzip'
const age = `--backup-encryption-recipients=${await identityToRecipient(await generateIdentity())}`
const ENCODINGS = { plain: [], gzip: [gzip], age: [age], 'gzip and age': [gzip, age] }
const [data, directory] = ['data', 'backups'].map((name) => scratchFile(`${name}-${process.pid}`))

async function withMember(flags, work) {
  const options = { keepData: true, data, flags: ['--quota-backend-bytes=8000000000', ...flags] }
  const cluster = await startCluster(OURS, 1, options)
  return work(cluster).finally(() => cluster.stop({ remove: false }))
}

try {
  await withMember([], ({ port }) => fillWithPods(port))
  const results = {}
  for (const [name, flags] of Object.entries(ENCODINGS)) {
    rmSync(directory, { recursive: true, force: true })
    mkdirSync(directory)
    const schedule = [`--backup-dir=${directory}`, `--backup-interval=${INTERVAL_SECONDS}s`]
    results[name] = await withMember([...schedule, ...flags], (cluster) =>
      measure(cluster, directory),
    )
  }
  console.table(results)
} finally {
  for (const path of [data, directory]) rmSync(path, { recursive: true, force: true })
}
