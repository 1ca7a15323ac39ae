import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { apply, kubectl } from './cluster.js'
import type { Image } from './images.js'

/** Options of {@link Writer.start}. */
export interface WriterOptions {
  /** The name of the pod, and the first segment of its keys. Default: `writer`. */
  readonly name?: string
  readonly namespace: string
  /** An image of this checkout, which provides Node.js and the client. */
  readonly image: Image
  readonly endpoints: readonly string[]
  /** A Secret with `ca.crt`, `tls.crt` and `tls.key`. */
  readonly tlsSecret?: string
  readonly user?: string
  readonly password?: string
  readonly labels?: Readonly<Record<string, string>>
  /** Runs the pod in the network of its node. The "restricted" policy forbids this. */
  readonly hostNetwork?: boolean
}

/** Runs `etcdctl` with these arguments against the cluster under test, and returns its output. */
export type Etcdctl = (args: readonly string[]) => Promise<string>

/** A pod that writes five keys per second to an etcd cluster, and records which writes were acknowledged. */
export class Writer {
  readonly #name: string
  readonly #namespace: string

  private constructor(name: string, namespace: string) {
    this.#name = name
    this.#namespace = namespace
  }

  /** Creates the pod, and waits for its first acknowledged write. */
  static async start(options: WriterOptions): Promise<Writer> {
    const { name = 'writer', namespace, image, endpoints, tlsSecret, user, password } = options
    const settings = JSON.stringify({ prefix: `${name}/`, endpoints, user, password })
    const program = readFileSync(join(import.meta.dirname, 'writer-program.cjs'), 'utf8')
    const container = {
      name: 'writer',
      image: image.name,
      imagePullPolicy: 'Never',
      command: ['node', '--eval', program],
      env: [{ name: 'WRITER', value: settings }],
      volumeMounts: tlsSecret ? [{ name: 'tls', mountPath: '/tls' }] : [],
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    }
    const spec = {
      restartPolicy: 'Never',
      hostNetwork: options.hostNetwork,
      automountServiceAccountToken: false,
      securityContext: {
        runAsNonRoot: true,
        runAsUser: 1000,
        seccompProfile: { type: 'RuntimeDefault' },
      },
      containers: [container],
      volumes: tlsSecret ? [{ name: 'tls', secret: { secretName: tlsSecret } }] : [],
    }
    const metadata = { name, namespace, labels: options.labels }
    // The default service account of a new namespace appears after a moment, and pods are rejected until then.
    await expect
      .poll(() => apply({ apiVersion: 'v1', kind: 'Pod', metadata, spec }))
      .toBeUndefined()
    const writer = new Writer(name, namespace)
    await expect.poll(() => writer.#log()).toContain('acknowledged')
    return writer
  }

  #log(): Promise<string> {
    return kubectl(['logs', '--namespace', this.#namespace, this.#name])
  }

  /** The numbers of the writes that have been acknowledged so far. */
  async acknowledged(): Promise<number[]> {
    const lines = (await this.#log()).matchAll(/^acknowledged (\d+)$/gm)
    return Array.from(lines, ([, number]) => Number(number))
  }

  /** Waits for one more acknowledged write, and then checks that the cluster has all acknowledged writes. */
  async check(etcdctl: Etcdctl): Promise<void> {
    const before = (await this.acknowledged()).length
    await expect.poll(async () => (await this.acknowledged()).length).toBeGreaterThan(before)
    await this.checkStored(etcdctl, await this.acknowledged())
  }

  /** Checks that a cluster has the given writes, such as those that were acknowledged before a backup. */
  async checkStored(etcdctl: Etcdctl, numbers: readonly number[]): Promise<void> {
    const lines = (await etcdctl(['get', '--prefix', `${this.#name}/`])).split('\n')
    const stored = new Map<string | undefined, string | undefined>()
    for (let line = 0; line < lines.length; line += 2) stored.set(lines[line], lines[line + 1])
    const lost = numbers.filter((number) => stored.get(`${this.#name}/${number}`) !== `${number}`)
    expect(numbers.length, 'acknowledged writes').toBeGreaterThan(0)
    expect(lost, 'acknowledged writes that are missing').toEqual([])
  }

  /** Deletes the pod, and with it the record of its writes. */
  async stop(): Promise<void> {
    await kubectl(['delete', 'pod', '--namespace', this.#namespace, this.#name])
  }
}
