/** The workloads in which many clients connect at once to an idle or a busy member. */
import { execFile, fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { createCertificates } from '../lib/certificates.mjs'
import { serversOf } from '../lib/comparison.mjs'
import { buildGoProgram, goFlags, withLoadGenerator } from '../lib/go-program.mjs'
import { frame, putRequest } from '../lib/grpc-frames.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { cpuSeconds, sleep, startCluster } from '../lib/servers.mjs'
import { checkGoTlsParameters } from '../lib/tls-parameters.mjs'

const TRANSPORTS = [
  { title: 'plain' },
  { title: 'TLS with RSA', keyType: 'rsa' },
  { title: 'TLS with ECDSA', keyType: 'ecdsa' },
  { title: 'mutual TLS with RSA', keyType: 'rsa', isMutual: true },
]
const BARE = { title: 'bare Node.js', command: [join(import.meta.dirname, 'bare-server.mjs')] }

/** This share of the clients connects first, and is not measured. */
const WARM_UP_SHARE = 0.1
/** Time for the server to close the connections, which is part of their CPU time. */
const CLOSING_MS = 300
const PUT_WARM_UP_MS = 2000
/** Longer than the load generator's timeout. The puts end sooner, with the trial. */
const PUT_SECONDS_MAX = 150
const PUTS_PER_CONNECTION = 10

const DURATION = { title: 'Until all have read one key (s)', field: 'seconds', better: 'lower' }
const HEALTH = { title: 'Slowest health check (s)', field: 'healthSeconds', better: 'lower' }
const OPEN = {
  title: 'p99 latency of an open connection (ms)',
  field: 'openP99Ms',
  better: 'lower',
}
const CPU = { title: 'CPU time per client (µs)', field: 'cpuMicros', better: 'lower' }
const RETRIES = { title: 'Retries', field: 'retries', better: 'zero' }

/** The paths of the files that the server and the clients load. */
function credentialsOf({ keyType, isMutual }) {
  if (keyType === undefined) return { server: {}, client: {} }
  const all = createCertificates(keyType)
  if (isMutual) return { server: all, client: all }
  return { server: { cert: all.cert, key: all.key }, client: { ca: all.ca } }
}

async function startBareServer({ server, client }) {
  const child = fork(BARE.command[0], [JSON.stringify(server)])
  const exited = once(child, 'exit')
  const [port] = await Promise.race([once(child, 'message'), exited])
  if (!child.connected) throw new Error('the bare server did not start')
  const stop = () => {
    child.kill('SIGKILL')
    return exited
  }
  if (server.cert !== undefined)
    await checkGoTlsParameters(port, client).catch((error) =>
      stop().then(() => Promise.reject(error)),
    )
  return { pid: child.pid, clientPort: port, stop }
}

async function startMember(kind, { server: { cert, key, ca }, client }) {
  const flags = [
    ...(cert === undefined ? [] : [`--cert-file=${cert}`, `--key-file=${key}`]),
    ...(ca === undefined ? [] : [`--trusted-ca-file=${ca}`, '--client-cert-auth']),
  ]
  const cluster = await startCluster(kind, 1, {
    flags,
    tls: cert === undefined ? undefined : client,
  })
  const [{ child, port, tlsPort, httpsPort }] = cluster.members
  const stop = () => cluster.stop({ signal: 'SIGKILL' })
  return {
    pid: child.pid,
    clientPort: tlsPort ?? port,
    healthPort: httpsPort ?? port,
    plainPort: port,
    stop,
  }
}

/** Keeps `puts` puts in flight while `work` runs. They are plain: h2load has no client certificates. */
async function duringPuts(port, puts, work) {
  const request = scratchFile(`put-${process.pid}.bin`)
  writeFileSync(request, frame(putRequest('bench', Buffer.alloc(256, 'v'))))
  const child = spawn(
    'h2load',
    [
      `--duration=${PUT_SECONDS_MAX}`,
      `--clients=${Math.ceil(puts / PUTS_PER_CONNECTION)}`,
      `--max-concurrent-streams=${PUTS_PER_CONNECTION}`,
      `--data=${request}`,
      '--header=content-type: application/grpc',
      '--header=te: trailers',
      `http://127.0.0.1:${port}/etcdserverpb.KV/Put`,
    ],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  )
  await once(child, 'spawn')
  try {
    await sleep(PUT_WARM_UP_MS)
    const result = await work()
    if (child.exitCode !== null) throw new Error('h2load exited before the clients had finished')
    return result
  } finally {
    child.kill('SIGKILL')
  }
}

/**
 * Builds the load generator, and returns a workload for each transport on an idle and a busy member.
 * @param {{clients: number, tlsClients: number, puts: number, baseline?: string}} options
 * @returns {import('../lib/comparison.mjs').Workload[]}
 */
export function newClientWorkloads(options) {
  const generator = buildGoProgram('connections/load')

  async function measure(kind, transport, clients, isBusy) {
    const files = credentialsOf(transport)
    const server = await (kind === BARE ? startBareServer(files) : startMember(kind, files))
    const urlOf = (port) => `${transport.keyType ? 'https' : 'http'}://127.0.0.1:${port}`
    const url = urlOf(server.clientPort)
    const runClients = async (count) => {
      const settings = { url, clients: count, ...files.client }
      return JSON.parse((await promisify(execFile)(generator, goFlags(settings))).stdout)
    }
    const runObserved = (count) => {
      const settings = { url, health: urlOf(server.healthPort), ...files.client }
      return withLoadGenerator(generator, settings, async ({ nextLine, sendLine }) => {
        await nextLine()
        const result = await runClients(count)
        sendLine()
        return { ...result, ...JSON.parse(await nextLine()) }
      })
    }
    const connect = async (count) => {
      const result = await (kind === BARE ? runClients(count) : runObserved(count))
      await sleep(CLOSING_MS)
      return result
    }
    try {
      await connect(Math.ceil(clients * WARM_UP_SHARE))
      if (isBusy) return await duringPuts(server.plainPort, options.puts, () => connect(clients))
      const cpuBefore = cpuSeconds(server.pid)
      const result = await connect(clients)
      return { ...result, cpuMicros: ((cpuSeconds(server.pid) - cpuBefore) * 1e6) / clients }
    } finally {
      await server.stop()
    }
  }

  return TRANSPORTS.flatMap((transport) => {
    const clients = transport.keyType ? options.tlsClients : options.clients
    return [
      {
        title: `${clients} new clients, ${transport.title}, idle`,
        servers: [...serversOf(options), BARE],
        metrics: [DURATION, HEALTH, OPEN, CPU, RETRIES],
        measure: (kind) => measure(kind, transport, clients, false),
      },
      {
        title: `${clients} new clients, ${transport.title}, busy`,
        servers: serversOf(options),
        metrics: [DURATION, HEALTH, OPEN, RETRIES],
        measure: (kind) => measure(kind, transport, clients, true),
      },
    ]
  })
}
