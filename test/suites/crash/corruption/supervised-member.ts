/** A member process under a supervisor that only restarts it, and a client that keeps trying to read all its data. */
import type { MemberProcess } from '../../interop/support/member-process.js'
import { pause } from '../../interop/support/until.js'
import { type Contents, contentsOf } from './members.js'

const RESTART_PAUSE_MS = 1000
const READ_PAUSE_MS = 100

type StartOptions = Parameters<MemberProcess['start']>

export class SupervisedMember {
  /** The result of the first read that succeeded. */
  served: Contents | undefined
  hasExited = false
  readonly process: MemberProcess
  readonly #logStart: number
  readonly #loops: Promise<unknown>
  #isStopped = false

  constructor(process: MemberProcess, ...options: StartOptions) {
    this.process = process
    this.#logStart = process.log().length
    this.#loops = Promise.all([this.#supervise(options), this.#read()])
  }

  get log(): string {
    return this.process.log().slice(this.#logStart)
  }

  /** Whether the member serves, has exited, or has waited a while for the other members. */
  get isSettled(): boolean {
    const waits = /waiting for a (healthy member|quorum of the other)/.test(this.log)
    return this.served !== undefined || this.hasExited || waits
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.process.kill()
    await this.#loops
  }

  async #supervise(options: StartOptions): Promise<void> {
    while (!this.#isStopped) {
      this.process.start(...options)
      await this.process.ended()
      if (this.#isStopped) return
      this.hasExited = true
      await pause(RESTART_PAUSE_MS)
    }
  }

  async #read(): Promise<void> {
    while (!this.#isStopped && this.served === undefined) {
      await pause(READ_PAUSE_MS)
      this.served = await contentsOf(this.process).catch(() => undefined)
    }
  }
}
