/**
 * A driver is a small program that makes one call with one client library, and prints what an application would see.
 *
 * Its variables are empty for "no" and "none":
 * - `CALL` is `list` or `watch`, of `PREFIX` at `ENDPOINT`, as `USERNAME` with `PASSWORD`.
 * - `REVISION` is where a watch starts, or 0. `PREVIOUS` requests previous values.
 * - `BEHIND_PROXY` keeps the library from discovering the member's own address.
 * - `LARGE` lifts the library's limit on the size of a message, and lengthens its timeout.
 *
 * Its output lines:
 * - `ready`: the watch is established.
 * - `PUT` or `DELETE`, the key, its revision, and the CRC-32 of its value and of its previous value.
 * - `reset`: the library has listed the keys again, and the next lines replace all earlier ones.
 * - `warning TEXT`: the application got an error, and the watch may continue.
 * - `error TEXT` or `closed`: the call has ended, with or without an error.
 * - `hidden`: the call has ended, and the library does not tell the application.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { endingOf } from '../../support/member-process.js'
import type { Client } from './clients.js'
import type { Expected } from './expected.js'
import type { Outcome } from './outcomes.js'

/** One running driver, and what it has seen. */
export class Driver {
  readonly client: Client
  isReady = false
  /** When it last made progress. */
  activeAt = Date.now()
  readonly #child: ChildProcess
  readonly #events: string[] = []
  /** The keys since the last `reset`. */
  #view: Map<string, string> | undefined
  #checkedCount = 0
  #ending: Outcome | undefined
  #warning: Outcome | undefined
  #message = ''
  #stderr = ''

  constructor(client: Client, variables: Readonly<Record<string, string>>) {
    this.client = client
    const [program = '', ...args] = client.command
    const env = { PATH: process.env.PATH, ...client.environment, ...variables }
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    this.#child = child
    createInterface(child.stdout).on('line', (line) => this.#onLine(line))
    child.stderr.on('data', (text) => {
      this.#stderr = `${this.#stderr}${text}`.slice(-1000)
    })
    child.on('error', (error) => this.#end('wrong', error.message))
    child.on('close', () => this.#end('wrong', `the driver exited: ${this.#stderr}`))
  }

  get eventCount(): number {
    return this.#events.length
  }

  /** Whether nothing more can arrive. */
  get hasEnded(): boolean {
    return this.#ending !== undefined
  }

  /** What happened, for a failure message. */
  get detail(): string {
    return `${this.eventCount} events; ${this.#message.slice(0, 1000) || this.#stderr}`
  }

  /** The outcome so far. `expected` must be final. */
  outcome(expected: Expected): Outcome {
    for (; this.#checkedCount < this.#events.length; this.#checkedCount++) {
      const seen = this.#events[this.#checkedCount]
      const due = expected.lines[this.#checkedCount]
      if (seen === due) continue
      this.#message = `got "${seen}" instead of "${due}"`
      return 'wrong'
    }
    if (this.#events.length === expected.lines.length) return 'complete'
    const view = this.#view
    const isCurrent =
      view?.size === expected.keys.size &&
      [...expected.keys].every(([key, line]) => view.get(key) === line)
    return isCurrent ? 'listed again' : (this.#ending ?? this.#warning ?? 'silent')
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  async stop(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await endingOf(this.#child)
  }

  #onLine(line: string): void {
    const [kind, key = ''] = line.split(' ', 2)
    const failure = (): Outcome => (/compacted|outdated/i.test(line) ? 'compacted' : 'error')
    if (kind === 'PUT' || kind === 'DELETE') this.#onEvent(kind, key, line)
    else if (kind === 'ready') this.#onReady()
    else if (kind === 'reset') this.#view = new Map()
    else if (kind === 'error') this.#end(failure(), line)
    else if (kind === 'closed' || kind === 'hidden') this.#end(kind, this.#message)
    else if (kind === 'warning') {
      this.#warning = failure()
      this.#message = line
    }
  }

  #onReady(): void {
    if (!this.isReady) this.activeAt = Date.now()
    this.isReady = true
  }

  #onEvent(kind: 'PUT' | 'DELETE', key: string, line: string): void {
    if (this.#view === undefined) {
      this.#events.push(line)
      this.activeAt = Date.now()
    } else if (kind === 'PUT') this.#view.set(key, line)
    else this.#view.delete(key)
  }

  #end(outcome: Outcome, message: string): void {
    if (this.#ending !== undefined) return
    this.#ending = outcome === 'closed' ? (this.#warning ?? outcome) : outcome
    this.#message = message
    this.activeAt = Date.now()
  }
}
