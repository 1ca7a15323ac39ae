/** Starts a Kubernetes control plane without nodes on three members, with mutual TLS on every connection. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { createCertificates, mutualTlsFlags } from '../lib/certificates.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { freePort, sleep, startCluster } from '../lib/servers.mjs'

/** Generous, because the API server needs a minute to start on a busy machine. */
const READY_MS_MAX = 300_000

/** The benchmark uses these methods only on collections. */
const LIST_METHODS = ['GET', 'DELETE']

/** Asks for responses without the objects' contents, which only cost the API server and this process time. */
const metadataOnly = (kind) => `application/json;as=${kind};g=meta.k8s.io;v=v1,application/json`

/** The flags that kubeadm gives etcd, apart from addresses. */
const memberFlags = (certificates) => [
  ...mutualTlsFlags(certificates),
  '--snapshot-count=10000',
  '--watch-progress-notify-interval=5s',
]

const apiServerFlags = ({ ca, cert, key }, port, members) => [
  `--etcd-servers=${members.map((member) => `https://127.0.0.1:${member.tlsPort}`).join(',')}`,
  ...[`--etcd-cafile=${ca}`, `--etcd-certfile=${cert}`, `--etcd-keyfile=${key}`],
  ...[`--client-ca-file=${ca}`, `--tls-cert-file=${cert}`, `--tls-private-key-file=${key}`],
  ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${port}`],
  // The endpoints of the `kubernetes` service cannot be a loopback address.
  '--endpoint-reconciler-type=none',
  ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
  '--service-account-issuer=https://kubernetes.default.svc',
  '--service-cluster-ip-range=10.96.0.0/16',
  '--authorization-mode=RBAC',
  // Makes paginated lists read from etcd, as they do by default before Kubernetes 1.34.
  '--feature-gates=ListFromCacheSnapshot=false',
]

function writeKubeconfig(path, { ca, cert, key }, port) {
  const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority': ca }
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'bench', cluster }],
    users: [{ name: 'bench', user: { 'client-certificate': cert, 'client-key': key } }],
    contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
    'current-context': 'bench',
  }
  writeFileSync(path, JSON.stringify(config))
}

/** Returns a function that calls the Kubernetes API, and rejects unless the call succeeds. */
function apiClient(agent, port) {
  return async (method, path, body) => {
    const kind = LIST_METHODS.includes(method)
      ? 'PartialObjectMetadataList'
      : 'PartialObjectMetadata'
    const headers = { accept: metadataOnly(kind), 'content-type': 'application/json' }
    const call = request({ agent, host: '127.0.0.1', port, method, path, headers })
    const [response] = await once(call.end(body && JSON.stringify(body)), 'response')
    const content = await text(response)
    if (response.statusCode >= 300) {
      throw new Error(`${method} ${path} returned ${response.statusCode}: ${content}`)
    }
    return content
  }
}

/**
 * Starts three members of `kind`, and kube-apiserver, kube-controller-manager and kube-scheduler from the PATH. Calls `work`
 * with the members, their process ids and a client of the API, and stops everything afterwards. With `isUncached`, only the
 * API server runs, and it has no watch cache, so every list reads from the members.
 */
export async function withControlPlane(kind, work, { isUncached = false } = {}) {
  const directory = mkdtempSync(scratchFile('kubernetes-'))
  const programs = []
  let cluster
  let agent

  async function start(name, flags) {
    const log = join(directory, `${name}.log`)
    const output = openSync(log, 'w')
    const child = spawn(name, flags, { stdio: ['ignore', output, output] })
    closeSync(output)
    await once(child, 'spawn').catch((cause) => {
      throw new Error(
        `Cannot start ${name}. Build it with test/suites/external/kubernetes.sh, and put it on the PATH.`,
        { cause },
      )
    })
    programs.push({ name, child, log, exited: once(child, 'exit') })
  }

  function checkRunning() {
    for (const { name, child, log } of programs) {
      if (child.exitCode === null && child.signalCode === null) continue
      throw new Error(`${name} exited:\n${readFileSync(log, 'utf8').slice(-2000)}`)
    }
  }

  async function until(attempt) {
    const deadlineMs = performance.now() + READY_MS_MAX
    for (;;) {
      checkRunning()
      try {
        return await attempt()
      } catch (error) {
        if (performance.now() > deadlineMs) throw error
      }
      await sleep(500)
    }
  }

  async function startControllers(api, files, port) {
    const kubeconfig = join(directory, 'kubeconfig')
    writeKubeconfig(kubeconfig, files, port)
    // They exit when they fail to renew their leases, which a saturated machine can delay.
    const flags = [
      ...[`--kubeconfig=${kubeconfig}`, '--secure-port=0'],
      ...['--leader-elect-lease-duration=120s', '--leader-elect-renew-deadline=100s'],
    ]
    await start('kube-scheduler', flags)
    await start('kube-controller-manager', [...flags, `--flex-volume-plugin-dir=${directory}/flex`])
    // A controller creates this account.
    await until(async () => {
      const { items } = JSON.parse(await api('GET', '/api/v1/namespaces/default/serviceaccounts'))
      if (!items?.length) throw new Error('kube-controller-manager did not start its controllers')
    })
  }

  try {
    const files = createCertificates()
    cluster = await startCluster(kind, 3, { tls: files, peerTls: true, flags: memberFlags(files) })
    const port = await freePort()
    const [ca, cert, key] = [files.ca, files.cert, files.key].map((path) => readFileSync(path))
    agent = new Agent({ ca, cert, key, keepAlive: true })
    const api = apiClient(agent, port)
    const { members } = cluster
    await start('kube-apiserver', [
      ...apiServerFlags(files, port, members),
      `--watch-cache=${!isUncached}`,
    ])
    await until(() => api('GET', '/readyz'))

    if (!isUncached) await startControllers(api, files, port)

    const result = await work({ api, members, pids: members.map(({ child }) => child.pid) })
    checkRunning()
    return result
  } finally {
    agent?.destroy()
    for (const { child } of programs) child.kill('SIGKILL')
    await Promise.all(programs.map(({ exited }) => exited))
    await cluster?.stop()
    rmSync(directory, { recursive: true, force: true })
  }
}
