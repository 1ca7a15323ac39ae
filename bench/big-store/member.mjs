/** A member of the big-store benchmark. It keeps its ports and data directory across restarts. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { anonymousBytes, freePort, sleep } from '../lib/servers.mjs'
import { checkGoTlsParameters } from '../lib/tls-parameters.mjs'

/** Generous, because etcd reads its whole backend at startup. */
const WAIT_MS_MAX = 3_600_000
const POLL_MS = 20
const QUOTA_BYTES = 2 ** 40

export class Member {
  #kind
  #isTls
  #child

  /** `kind` is `OURS` or `PEER`. With `isTls`, peers and the load generator use TLS. */
  static async create(kind, name, { directory, isTls }) {
    const member = new Member()
    const scheme = isTls ? 'https' : 'http'
    member.#kind = kind
    member.#isTls = isTls
    member.name = name
    member.directory = join(directory, `${kind.name}-${name}`)
    member.peerUrl = `${scheme}://127.0.0.1:${await freePort()}`
    member.httpUrl = `http://127.0.0.1:${await freePort()}`
    member.loadUrl = isTls ? `https://127.0.0.1:${await freePort()}` : member.httpUrl
    return member
  }

  get pid() {
    return this.#child.pid
  }

  get isRunning() {
    return this.#child?.exitCode === null && this.#child.signalCode === null
  }

  /** Resident anonymous memory in bytes, or 0 if the member is not running. */
  get anonymousBytes() {
    return this.isRunning ? anonymousBytes(this.pid) : 0
  }

  start(members, state = 'new') {
    const flags = [
      `--name=${this.name}`,
      `--data-dir=${this.directory}`,
      `--listen-client-urls=${this.loadUrl}`,
      // etcd serves gRPC on a slow path if a TLS port also serves HTTP.
      ...(this.#isTls ? [`--listen-client-http-urls=${this.httpUrl}`] : []),
      `--advertise-client-urls=${this.loadUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--initial-cluster=${members.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`,
      `--initial-cluster-state=${state}`,
      `--quota-backend-bytes=${QUOTA_BYTES}`,
      ...(this.#isTls ? ['--auto-tls', '--peer-auto-tls'] : []),
      ...this.#kind.extra,
    ]
    this.#child = spawn(this.#kind.command[0], flags, { stdio: ['ignore', 'ignore', 'inherit'] })
  }

  /** Calls a method of the JSON gateway, such as `maintenance/status`. */
  async call(method, request = {}) {
    const body = JSON.stringify(request)
    const response = await fetch(`${this.httpUrl}/v3/${method}`, { method: 'POST', body })
    if (!response.ok) throw new Error(`${method} failed: ${await response.text()}`)
    return response.json()
  }

  /** Polls until `check` resolves to true. A rejection counts as false. */
  async waitUntil(condition, check) {
    const deadlineMs = performance.now() + WAIT_MS_MAX
    while (!(await check().catch(() => false))) {
      if (!this.isRunning) throw new Error(`${this.name} exited before it was ${condition}`)
      if (performance.now() > deadlineMs)
        throw new Error(`${this.name} was not ${condition} within ${WAIT_MS_MAX / 1000} s`)
      await sleep(POLL_MS)
    }
  }

  async checkTlsParameters() {
    if (this.#isTls) await checkGoTlsParameters(new URL(this.loadUrl).port)
  }

  waitUntilHealthy() {
    return this.waitUntil('healthy', async () => {
      const response = await fetch(`${this.httpUrl}/health`)
      return (await response.json()).health === 'true'
    })
  }

  async kill(signal = 'SIGKILL') {
    if (!this.isRunning) return
    this.#child.kill(signal)
    await once(this.#child, 'exit')
  }

  async remove() {
    await this.kill()
    rmSync(this.directory, { recursive: true, force: true })
  }
}
