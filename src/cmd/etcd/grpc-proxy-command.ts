import { X509Certificate } from 'node:crypto'
import { hostname, totalmem } from 'node:os'
import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { FlagValues } from '../../cli/flag.js'
import { writeError } from '../../cli/standard-output.js'
import { parseSubCommand } from '../../cli/sub-command.js'
import type { ClientOptions } from '../../client/client.js'
import { splitHostPort } from '../../config/urls/server-url.js'
import { SystemDns } from '../../discovery/dns-lookups.js'
import { GrpcServer } from '../../net/grpc/server.js'
import { streamsMaxOf } from '../../net/http2/limits.js'
import type { DialOptions } from '../../net/peer/http/dial.js'
import { parseDialUrl } from '../../net/peer/http/dial-url.js'
import { createLog, type ProcessLog } from '../../platform/log/log.js'
import type { ConnectionTargets } from '../../platform/sockets/protocol-detection.js'
import { systemEntropy } from '../../platform/system.js'
import { connectTls } from '../../platform/tls/connect-tls.js'
import { outgoingTls } from '../../platform/tls/outgoing-tls.js'
import { readPemForOpenssl } from '../../platform/tls/pem-files.js'
import { selfSignedCertificate } from '../../platform/tls/self-signed.js'
import { TlsIdentity, type TlsVersion } from '../../platform/tls/tls.js'
import { GrpcProxy } from '../../proxy/grpc/grpc-proxy.js'
import {
  grpcProxyCommand,
  grpcProxyProblem,
  memoryLimitOf,
} from '../../proxy/grpc/grpc-proxy-settings.js'
import { discoverEndpoints } from '../../proxy/tcp/srv-endpoints.js'
import { tuneHeapGrowth } from '../../runtime/heap-growth.js'
import { deliverOutput, drainCalls } from '../../server/client-port/call-drain.js'
import { callMemoryOf } from '../../server/client-port/call-memory-of.js'
import { ConnectionMemory } from '../../server/listeners/connection-memory.js'
import { warnOfLimits } from '../../server/listeners/limit-warning.js'
import { Listener, type Services } from '../../server/listeners/listener.js'
import { budgetBytes, ENOUGH_BYTES, memoryLimit } from '../../server/memory/memory-limit.js'
import { SocketBufferGuard } from '../../server/memory/socket-buffer-guard.js'
import { exitOnUncaughtErrors, printOutcome, stopOnSignals } from './process-exit.js'
import { notifySystemd } from './systemd.js'

const DIAL_TIMEOUT_MS = 5000
/** The default receive limit of a Go gRPC server. */
const REQUEST_BYTES_MAX = 4 * 1024 * 1024
/** The largest message that gRPC for Go accepts. */
const MESSAGE_BYTES_MAX = 0x7fff_ffff

/** Whether to use TLS towards the members, regardless of the scheme of their endpoints. */
const hasUpstreamTls = (values: FlagValues): boolean =>
  ['cert', 'key', 'cacert'].some((name) => values.text(name) !== '') ||
  values.isOn('insecure-skip-tls-verify')

/** Members treat a certificate's CN as a user name, so clients would act as the proxy's user. */
function rejectCertificateWithCn(file: string): void {
  if (file === '') return
  const { subject } = new X509Certificate(readPemForOpenssl(file))
  if (/^CN=./m.test(subject ?? '')) throw new Error(`cert has non empty Common Name (CN): ${file}`)
}

/** Client options for the upstream cluster. */
function clusterOf(values: FlagValues, endpoints: readonly string[]): ClientOptions {
  const tls = {
    caFile: values.text('cacert'),
    certFile: values.text('cert'),
    keyFile: values.text('key'),
    skipVerify: values.isOn('insecure-skip-tls-verify'),
  }
  return {
    endpoints,
    tls: hasUpstreamTls(values) ? tls : undefined,
    requestBytesMax: values.number('max-send-bytes') || MESSAGE_BYTES_MAX,
    responseBytesMax: values.number('max-recv-bytes') || MESSAGE_BYTES_MAX,
    keepAliveTimeMs: values.number('dial-keepalive-time'),
    keepAliveTimeoutMs: values.number('dial-keepalive-timeout'),
    keepAliveWhenIdle: values.isOn('permit-without-stream'),
  }
}

async function findEndpoints(values: FlagValues, log: ProcessLog): Promise<readonly string[]> {
  const domain = values.text('discovery-srv')
  if (domain === '') return values.list('endpoints')
  const found = await discoverEndpoints({
    domain,
    serviceName: values.text('discovery-srv-name'),
    isInsecure: values.isOn('insecure-discovery'),
    trustedCaFile: values.text('cacert'),
    lookups: new SystemDns(),
    random: () => systemEntropy.below(2 ** 32) / 2 ** 32,
    log,
  })
  return found.length > 0 ? found.map(({ url }) => url) : values.list('endpoints')
}

/** Dial options for the members' HTTP endpoints. */
function httpDial(values: FlagValues): DialOptions {
  const options = outgoingTls({
    certFile: values.text('cert'),
    keyFile: values.text('key'),
    trustedCaFile: values.text('cacert'),
    skipVerification: values.isOn('insecure-skip-tls-verify'),
    minVersion: 'TLS1.2',
    maxVersion: undefined,
    cipherSuites: [],
  })
  return { dialTimeoutMs: DIAL_TIMEOUT_MS, tlsClientOptions: options, connectTls }
}

const tlsVersion = (text: string): TlsVersion | undefined =>
  text === 'TLS1.2' || text === 'TLS1.3' ? text : undefined

/** The server certificate for the client listener; undefined for plaintext. */
async function listenIdentity(
  values: FlagValues,
  address: string,
  log: ProcessLog,
): Promise<TlsIdentity | undefined> {
  let [certFile, keyFile] = [values.text('cert-file'), values.text('key-file')]
  const trustedCaFile = values.text('trusted-ca-file')
  if (certFile === '' && !values.isOn('auto-tls')) return undefined
  if (certFile === '') {
    const made = await selfSignedCertificate({
      directory: join(values.text('data-dir'), 'fixtures', 'proxy'),
      hosts: [address.slice(0, address.lastIndexOf(':'))],
      validityYears: values.number('self-signed-cert-validity'),
      nowMs: Date.now(),
    })
    certFile = made.certFile
    keyFile = made.keyFile
  }
  return new TlsIdentity({
    certFile,
    keyFile,
    clientCertFile: '',
    clientKeyFile: '',
    trustedCaFile,
    clientCertAuth: false,
    minVersion: tlsVersion(values.text('tls-min-version')) ?? 'TLS1.2',
    maxVersion: tlsVersion(values.text('tls-max-version')),
    cipherSuites: values.list('listen-cipher-suites'),
    skipServerVerification: false,
    revocationListFile: values.text('client-crl-file'),
    log,
  })
}

function createProxy(
  values: FlagValues,
  endpoints: readonly string[],
  log: ProcessLog,
  memoryBudget: MemoryBudget,
): GrpcProxy {
  return new GrpcProxy({
    cluster: clusterOf(values, endpoints),
    httpDial: httpDial(values),
    hasProfiles: values.isOn('enable-pprof'),
    isHttpSecure: hasUpstreamTls(values),
    namespace: Buffer.from(values.text('namespace')),
    isOrdered: values.isOn('experimental-serializable-ordering'),
    leasingPrefix: Buffer.from(values.text('experimental-leasing-prefix')),
    advertiseUrl: values.text('advertise-client-url'),
    resolverPrefix: values.text('resolver-prefix'),
    resolverTtlSeconds: values.number('resolver-ttl'),
    syncIntervalMs: values.number('endpoints-auto-sync-interval'),
    hostname: hostname(),
    memoryBudget,
    entropy: systemEntropy,
    log,
  })
}

async function start(values: FlagValues, log: ProcessLog): Promise<() => Promise<void>> {
  rejectCertificateWithCn(values.text('cert'))
  const address = values.text('listen-addr')
  const split = splitHostPort(address)
  if (split.kind === 'refused') throw new Error(`listen tcp: ${split.reason}`)
  const { host, port } = split.value
  const identity = await listenIdentity(values, address, log)
  if (values.isOn('insecure-skip-tls-verify'))
    log.warn('--insecure-skip-tls-verify: certificates of members are not verified; for tests only')
  const limitBytes = memoryLimit(memoryLimitOf(values) ?? 0)
  const budget = new MemoryBudget(budgetBytes(limitBytes))
  const proxy = createProxy(values, await findEndpoints(values, log), log, budget)
  const grpc = new GrpcServer({
    methods: proxy.methods,
    limits: { receiveBytesMax: REQUEST_BYTES_MAX },
    // The members enforce --max-txn-ops, and the proxy has no proposal queue that holds requests.
    memory: { ...callMemoryOf(budget), reservesRequest: () => false },
    http2Limits: {
      concurrentStreamsMax: streamsMaxOf(values.number('max-concurrent-streams')),
      keepaliveMinTimeMs: values.number('grpc-keepalive-min-time'),
      keepaliveIntervalMs: values.number('grpc-keepalive-interval'),
      keepaliveTimeoutMs: values.number('grpc-keepalive-timeout'),
    },
    onError: (error) => log.error('a call failed', { error: String(error) }),
    onLimit: warnOfLimits(log),
    ...(values.isOn('experimental-enable-grpc-logging') ? { observer: callLog(log) } : {}),
  })
  const http1 = (socket: import('node:net').Socket): void => {
    proxy.http.server.emit('connection', socket)
  }
  const servicesOf = (targets: ConnectionTargets, isSecure = identity !== undefined): Services =>
    isSecure && identity !== undefined ? { secure: { identity, targets } } : { plain: targets }
  const common = { log, side: 'client' } as const
  const listener = new Listener({
    ...common,
    address: { kind: 'tcp', host, port: Number(port) },
    memory: new ConnectionMemory(budget, { hasTls: identity !== undefined }),
  })
  listener.serve(
    servicesOf({ http1, http2: (socket, head) => grpc.handleConnection(socket, head) }),
  )
  await proxy.start()
  await listener.listen()
  log.info('listening for gRPC proxy client requests', { address })
  // A proxy's heap is small, so every few large messages would cause a full collection.
  if ((limitBytes ?? totalmem()) >= ENOUGH_BYTES) tuneHeapGrowth()?.setWorking(true)
  new SocketBufferGuard({ configuredBytes: memoryLimitOf(values) ?? 0, log }).start()
  const listeners = [listener]
  const metricsText = values.text('metrics-addr')
  if (metricsText !== '') {
    const url = parseDialUrl(metricsText)
    if (url.problem !== undefined) throw new Error(`--metrics-addr: ${url.problem}`)
    const metrics = new Listener({
      ...common,
      address: { kind: 'tcp', host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port) },
    })
    metrics.serve(servicesOf({ http1 }, url.protocol === 'https:'))
    await metrics.listen()
    log.info('gRPC proxy server metrics URL serving', { url: metricsText })
    listeners.push(metrics)
  }
  return async () => {
    const transports = { listeners, grpc, http: proxy.http.openResponses }
    await drainCalls(transports, log)
    await proxy.awaitQueuedCalls()
    await deliverOutput(transports)
    await proxy.stop()
    for (const one of listeners) one.destroyConnections()
  }
}

const callLog = (
  log: ProcessLog,
): NonNullable<ConstructorParameters<typeof GrpcServer>[0]['observer']> => ({
  started: () => undefined,
  received: () => undefined,
  sent: () => undefined,
  handled: ({ path }, status, tookMs) =>
    log.info('finished call', { path, 'grpc-code': status, took: `${tookMs.toFixed(3)}ms` }),
})

/** Runs `etcd grpc-proxy`. Resolves once it is serving or has reported a startup error. */
export async function runGrpcProxy(argv: readonly string[]): Promise<void> {
  const outcome = parseSubCommand(grpcProxyCommand, argv)
  if (outcome.kind === 'print') {
    printOutcome(outcome)
    return
  }
  const { values } = outcome
  const problem = grpcProxyProblem(values, process.env)
  if (problem !== undefined) {
    writeError(`${problem}\n`)
    process.exitCode = 1
    return
  }
  const level = values.isOn('debug') ? 'debug' : 'info'
  const log = createLog({ level, format: 'json', outputs: ['stderr'] })
  exitOnUncaughtErrors(log)
  try {
    stopOnSignals(await start(values, log), log)
  } catch (error) {
    writeError(`${failureText(error)}\n`)
    process.exit(1)
  }
  log.info('started gRPC proxy', { address: values.text('listen-addr') })
  notifySystemd(log)
}
