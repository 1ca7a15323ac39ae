import { FairQueue, NO_CLIENT } from '../../../base/scheduling/fair-queue.js'
import { ALLOWANCE_MS } from '../../../base/scheduling/iteration-budget.js'
import { eventLoopScheduler } from '../../../platform/system.js'
import type { Scheduler } from '../../../ports/clock.js'

type Task = () => void

/** Schedules the tasks of one response. */
export interface TaskScheduler {
  /** Runs a task in a later event-loop iteration. */
  add(task: Task): void
  /** Runs a task at once if the scheduler is free, and queues it otherwise. */
  run(task: Task): void
}

/**
 * Cooperative fair scheduling of the work on large responses: a short time slice per event-loop
 * iteration, round-robin among clients. Other requests are served in between, and a client waits
 * for at most one task of each other client.
 */
export class ResponseScheduler implements TaskScheduler {
  /** At most one task per response being read, and one per client in `#notStarted`. */
  readonly #waiting = new FairQueue<Task>()
  /** The first tasks of responses, by client, oldest first. No list is empty. */
  readonly #notStarted = new Map<string, Task[]>()
  readonly #nowMs: () => number
  readonly #loop: Pick<Scheduler, 'soon'>
  /** Whether `#run` is scheduled. */
  #isScheduled = false
  /** Start of the current time slice. */
  #sliceStartMs = 0

  constructor(nowMs = () => performance.now(), loop: Pick<Scheduler, 'soon'> = eventLoopScheduler) {
    this.#loop = loop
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

  /** The scheduler for one client's responses. */
  forClient(client: string): TaskScheduler {
    return { add: (task) => this.add(task, client), run: (task) => this.run(task, client) }
  }

  /** Whether a task may run at once: the queue is empty and the time slice is not used up. */
  get isFree(): boolean {
    if (this.#waiting.count > 0) return false
    if (this.#isScheduled) return this.#nowMs() - this.#sliceStartMs < ALLOWANCE_MS.v3Responses
    this.#schedule()
    return true
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#sliceStartMs = this.#nowMs()
    this.#loop.soon(this.#run)
  }

  readonly #run = (): void => {
    this.#isScheduled = false
    if (this.#waiting.count === 0) return
    // Schedule first, because a task may throw.
    this.#schedule()
    do this.#waiting.shift()?.()
    while (this.#waiting.count > 0 && this.#nowMs() - this.#sliceStartMs < ALLOWANCE_MS.v3Responses)
  }
}
