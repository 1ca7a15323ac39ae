import { FairQueue, NO_CLIENT } from '../../../base/scheduling/fair-queue.js'
import { setTimeout } from '../../../platform/timers.js'

/** Time slice per event-loop iteration, ms. A single task takes less than 2 ms. */
const TIME_SLICE_MS = 1
/** A client with at least this many queued responses may be throttled. */
export const THROTTLED_RESPONSES_MIN = 128
/** Other clients count as active for this long after their last request, ms. */
export const OTHERS_ACTIVE_MS = 1000
/** A throttled client pauses for this multiple of each time slice that it used. */
const PAUSE_FACTOR = 3

type Task = () => void

/** Schedules the tasks of one response. */
export interface TaskScheduler {
  /** Runs a task in a later event-loop iteration. */
  add(task: Task): void
  /** Runs a task at once if the scheduler is free, and queues it otherwise. */
  run(task: Task): void
}

const ONE = (): number => 1

/**
 * Cooperative fair scheduling of the work on large responses: a short time slice per event-loop
 * iteration, round-robin among clients. Other requests are served in between, and a client waits
 * for at most one task of each other client.
 *
 * While others are active, a client with very many queued responses is throttled to a quarter of
 * the time: a thread that is never idle also makes small requests wait for a CPU.
 */
export class ResponseScheduler implements TaskScheduler {
  /** At most one task per response being read, and one per client in `#notStarted`. */
  readonly #waiting = new FairQueue<Task>()
  /** The first tasks of responses, by client, oldest first. No list is empty. */
  readonly #notStarted = new Map<string, Task[]>()
  readonly #nowMs: () => number
  /** Whether `#run` is scheduled. */
  #isScheduled = false
  /** Start of the current time slice. */
  #sliceStartMs = 0
  #otherRequestMs = Number.NEGATIVE_INFINITY
  /** The client to throttle: it has very many queued responses, and no other client has any. */
  heavyClient: string | undefined = undefined

  constructor(nowMs = () => performance.now()) {
    this.#nowMs = nowMs
  }

  add(task: Task, client = NO_CLIENT): void {
    this.#waiting.add(client, task)
    this.#schedule()
  }

  run(task: Task, client = NO_CLIENT): void {
    if (this.isFree) task()
    else this.add(task, client)
  }

  /**
   * Queues the first task of a response. Each started response of a client runs one task before the
   * client's next response starts; otherwise a thousand concurrent ones would all be in memory.
   */
  begin(task: Task, client: string): void {
    const known = this.#notStarted.get(client)
    if (known !== undefined) {
      known.push(task)
      return
    }
    const tasks = [task]
    const beginNext = (): void => {
      const first = tasks.shift()
      if (tasks.length > 0) this.add(beginNext, client)
      else this.#notStarted.delete(client)
      first?.()
    }
    this.#notStarted.set(client, tasks)
    this.add(beginNext, client)
  }

  /** Records a request that arrives while there is a `heavyClient`. */
  onRequest(client: string): void {
    if (client !== this.heavyClient) this.#otherRequestMs = this.#nowMs()
  }

  /** The scheduler for one client's responses. */
  forClient(client: string): TaskScheduler {
    return { add: (task) => this.add(task, client), run: (task) => this.run(task, client) }
  }

  /** Whether a task may run at once: the queue is empty and the time slice is not used up. */
  get isFree(): boolean {
    if (this.#waiting.count > 0) return false
    if (this.#isScheduled) return this.#nowMs() - this.#sliceStartMs < TIME_SLICE_MS
    this.#schedule()
    return true
  }

  #schedule(next = this.#run): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#sliceStartMs = this.#nowMs()
    setImmediate(next)
  }

  #findHeavyClient(): string | undefined {
    const client = this.#waiting.onlyClient
    if (client === undefined) return undefined
    const count = this.#waiting.count + (this.#notStarted.get(client)?.length ?? 0)
    return count >= THROTTLED_RESPONSES_MIN ? client : undefined
  }

  readonly #run = (): void => {
    this.#isScheduled = false
    this.heavyClient = this.#findHeavyClient()
    if (this.#waiting.count === 0) return
    const isThrottled =
      this.heavyClient !== undefined && this.#nowMs() - this.#otherRequestMs < OTHERS_ACTIVE_MS
    // Schedule first, because a task may throw.
    this.#schedule(isThrottled ? this.#pause : this.#run)
    do for (const task of this.#waiting.take(ONE, 0)) task()
    while (this.#waiting.count > 0 && this.#nowMs() - this.#sliceStartMs < TIME_SLICE_MS)
  }

  readonly #pause = (): void =>
    void setTimeout(this.#run, PAUSE_FACTOR * (this.#nowMs() - this.#sliceStartMs))
}
