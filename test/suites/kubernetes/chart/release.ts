// Helm releases of the chart in the test cluster, and the objects that they depend on.
import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import type { OpensslAuthority } from '../../interop/support/openssl-authority.js'
import { ADMIN_KUBECONFIG, apply, kubectl, onNode } from '../support/cluster.js'
import { VERSION } from '../support/images.js'
import type { Writer } from '../support/writer.js'

/** The chart's directory, relative to the root of this checkout. */
export const CHART = 'examples/helm/etcd-server'
const WAIT = ['--wait', '--timeout=10m']

/** The tag of this checkout's image. */
export const TAG = `${VERSION}-s3`

/** Warnings that only say that the test machine is overloaded. */
const OVERLOAD = /took too long|slow fdatasync|heartbeat on time|request stats|high clock drift/

/** Creates a namespace that rejects pods which violate the "restricted" policy. */
export async function createNamespace(name: string): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
  await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } })
}

/** Creates or updates a Secret. */
export function putSecret(
  namespace: string,
  name: string,
  stringData: Readonly<Record<string, string>>,
): Promise<void> {
  return apply({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name }, stringData })
}

/** The content of a TLS Secret with a new certificate for these DNS names. */
export function certificate(
  ca: OpensslAuthority,
  dnsNames: readonly string[],
): Record<'ca.crt' | 'tls.crt' | 'tls.key', string> {
  const { certFile, keyFile } = ca.issue('test', dnsNames.map((name) => `DNS:${name}`).join(','))
  const read = (path: string): string => readFileSync(path, 'utf8')
  return { 'ca.crt': read(ca.caFile), 'tls.crt': read(certFile), 'tls.key': read(keyFile) }
}

/** A release, which need not be installed yet. */
export class Release {
  readonly namespace: string
  readonly name: string
  readonly #program: string

  /** `program` is the name of Helm on the PATH. */
  constructor(namespace: string, name = 'etcd', program = 'helm') {
    this.#program = program
    this.namespace = namespace
    this.name = name
  }

  /** The address of the client Service. */
  get address(): string {
    return `${this.name}-client.${this.namespace}.svc:2379`
  }

  /** The names that the manual requires in the members' certificate. */
  get dnsNames(): readonly string[] {
    const { name, namespace } = this
    return ['localhost', `${name}-client.${namespace}.svc`, `*.${name}.${namespace}.svc`]
  }

  /** Runs a Helm command that takes the name of the release first. */
  helm(command: string, args: readonly string[] = [], input = ''): Promise<string> {
    return onNode(1, this.#commandLine(command, args), { input })
  }

  #commandLine(command: string, args: readonly string[]): readonly string[] {
    const target = ['--kubeconfig', ADMIN_KUBECONFIG, '--namespace', this.namespace]
    return [this.#program, command, this.name, ...args, ...target]
  }

  /** Runs a Helm command, and sends it a signal as soon as a hook's pod has reached this phase. */
  async interrupt(
    command: string,
    args: readonly string[],
    { signal, phase }: Readonly<{ signal: 'INT' | 'KILL'; phase: 'Pending' | 'Running' }>,
  ): Promise<void> {
    const pidFile = `/run/helm-${this.namespace}.pid`
    const selector = `--selector=app=${this.name}-hook`
    await this.kubectl(['delete', 'jobs,pods', selector])
    const launch = ['sh', '-c', 'echo $$ >"$0" && exec "$@"', pidFile]
    const outcome = onNode(1, [...launch, ...this.#commandLine(command, args)]).then(
      () => 'finished',
      () => 'interrupted',
    )
    const phases = ['get', 'pods', selector, '--output=jsonpath={..status.phase}']
    await expect
      .poll(() => this.kubectl(phases), { interval: 100 })
      .toMatch(new RegExp(`${phase}|Running`))
    await onNode(1, ['sh', '-c', `kill -${signal} "$(cat "$0")"`, pidFile])
    expect(await outcome).toBe('interrupted')
  }

  /** The number of the newest revision that was deployed. */
  async revision(): Promise<string> {
    const history: { revision: number; status: string }[] = JSON.parse(
      await this.helm('history', ['--output=json']),
    )
    return String(history.findLast(({ status }) => status === 'deployed')?.revision)
  }

  install(values: object, flags: readonly string[] = []): Promise<string> {
    const args = [CHART, '--values=-', `--set=image.tag=${TAG}`, ...WAIT, ...flags]
    return this.helm('install', args, JSON.stringify(values))
  }

  upgrade(values: object): Promise<string> {
    const args = [CHART, '--reuse-values', '--values=-', ...WAIT]
    return this.helm('upgrade', args, JSON.stringify(values))
  }

  kubectl(args: readonly string[], input = ''): Promise<string> {
    return kubectl(['--namespace', this.namespace, ...args], { input })
  }

  /** Runs a command in the pod of the first member. */
  exec(command: readonly string[]): Promise<string> {
    return this.kubectl(['exec', `${this.name}-0`, '--', ...command])
  }

  readonly etcdctl = (args: readonly string[]): Promise<string> => this.exec(['etcdctl', ...args])

  /** The names of the pods of `count` members. */
  podNames(count: number): readonly string[] {
    return Array.from({ length: count }, (_, ordinal) => `${this.name}-${ordinal}`)
  }

  /** One line per pod, with its name, its uid and the restart count of its container. */
  async pods(): Promise<readonly string[]> {
    const columns = ':metadata.name,:metadata.uid,:status.containerStatuses[0].restartCount'
    const output = ['--no-headers', `--output=custom-columns=${columns}`]
    const text = await this.kubectl(['get', 'pods', `--selector=app=${this.name}`, ...output])
    return text.split('\n').map((line) => line.replaceAll(/ +/g, ' '))
  }

  /** The member ids by name. The name of a learner gets a suffix. */
  async memberIds(): Promise<Readonly<Record<string, string>>> {
    const lines = (await this.etcdctl(['member', 'list'])).split('\n')
    return Object.fromEntries(
      lines.map((line) => {
        const [id, , name, , , isLearner] = line.split(', ')
        return [isLearner === 'true' ? `${name} (learner)` : name, id]
      }),
    )
  }

  /** Waits for the rollout, and for exactly `count` pods that are all healthy voters. */
  async settled(count: number): Promise<void> {
    await this.kubectl(['rollout', 'status', `statefulset/${this.name}`, '--timeout=10m'])
    const names = this.podNames(count)
    await expect
      .poll(async () => (await this.pods()).map((pod) => pod.split(' ')[0]))
      .toEqual(names)
    await expect.poll(async () => Object.keys(await this.memberIds()).sort()).toEqual(names)
    await expect.poll(() => this.etcdctl(['endpoint', 'health', '--cluster'])).toBeDefined()
  }

  /** The lines of these pods' logs that are not plain information. */
  async warnings(pods: readonly string[]): Promise<readonly string[]> {
    const logs = await Promise.all(pods.map((pod) => this.kubectl(['logs', pod])))
    const lines = logs.flatMap((log) => log.split('\n'))
    return lines.filter((line) => !line.startsWith('{"level":"info"') && !OVERLOAD.test(line))
  }

  /** Waits until the backups of the first member contain the writes that have been acknowledged so far, and returns those. */
  async backedUp(writer: Writer): Promise<readonly number[]> {
    const metric = async (name: string): Promise<number> => {
      const program =
        "fetch('http://127.0.0.1:2381/metrics').then((r) => r.text()).then(console.log)"
      const text = await this.exec(['node', '--eval', program])
      return Number(new RegExp(`^etcd_server_backup_${name} (.*)`, 'm').exec(text)?.[1])
    }
    await expect.poll(() => metric('last_success_timestamp_seconds')).toBeGreaterThan(0)
    const acknowledged = await writer.acknowledged()
    // After this linearizable read, the member has applied them all.
    await writer.checkStored(this.etcdctl, acknowledged)
    const appliedMs = Date.now()
    await expect
      .poll(async () => (Date.now() - appliedMs) / 1000 - (await metric('log_lag_seconds')))
      .toBeGreaterThan(0)
    return acknowledged
  }

  /** Deletes a pod together with its data, and waits for the member that replaces it. */
  async loseVolume(pod: string): Promise<void> {
    const lost = (await this.memberIds())[pod]
    await this.kubectl(['delete', `persistentvolumeclaim/data-${pod}`, `pod/${pod}`])
    await expect.poll(async () => (await this.memberIds())[pod] ?? lost).not.toBe(lost)
  }

  /** Uninstalls the release, which keeps its volumes, and waits until its pods have stopped. */
  async uninstall(): Promise<void> {
    await this.helm('uninstall', WAIT)
    await expect.poll(() => this.pods()).toEqual([''])
  }
}
