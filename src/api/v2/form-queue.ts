import type { Duplex } from 'node:stream'
import {
  type FormBody,
  parseFormBody,
  parseFormInSlices,
} from '../../net/http1/request/form-body.js'
import { queueStep } from './step-queue.js'

/** A larger body is parsed in steps. */
const WHOLE_FORM_BYTES_MAX = 32 * 1024

interface Job {
  readonly socket: Duplex
  readonly steps: ReturnType<typeof parseFormInSlices>
  readonly done: (form: FormBody) => void
}

/**
 * Parses large forms in steps. It parses one at a time, because a request has reserved only its
 * body, and parsing takes several times as much.
 */
export class FormQueue {
  #jobs: Job[] = []

  /** Calls `done` once, or never if the socket closes first. */
  parse(bytes: Buffer, socket: Duplex, done: Job['done']): void {
    if (bytes.length <= WHOLE_FORM_BYTES_MAX) {
      done(parseFormBody(bytes))
      return
    }
    // A request's reservation ends with its connection.
    this.#jobs = this.#jobs.filter((job) => !job.socket.destroyed)
    this.#jobs.push({ socket, steps: parseFormInSlices(bytes), done })
    queueStep(this.#step)
  }

  readonly #step = (): void => {
    const [job] = this.#jobs
    if (job === undefined) return
    queueStep(this.#step)
    const next = job.socket.destroyed ? undefined : job.steps.next()
    if (next !== undefined && next.done !== true) return
    this.#jobs.shift()
    if (next !== undefined) job.done(next.value)
  }
}
