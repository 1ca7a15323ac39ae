import { countOf } from '../../src/base/format/count-text.js'
import { RepeatingCalls } from '../member/lost-response.js'
import { button, type Child, h, present } from '../page/elements.js'
import type { Session } from '../page/session.js'
import { isAborted, messageOf, type Page } from '../page/view.js'

/** Browsers open six connections per host, and the views need some of them. */
const RUNNING_MAX = 3
/** The oldest result is dropped for a new one. */
const FINISHED_MAX = 50

export interface JobContext {
  /** Aborts when the user cancels the job, or the session ends. */
  readonly signal: AbortSignal
  /** Waits for an unreachable member until `signal` aborts. */
  readonly calls: RepeatingCalls
  /** `share` is between 0 and 1. */
  progress(text: string, share?: number): void
}

/** Work that continues when its view is gone. */
export interface Job {
  readonly title: string
  /** Whether the lists of keys are stale afterwards. */
  readonly writesKeys: boolean
  /** Resolves to the result. If it rejects, the error must say what was done until then. */
  run(context: JobContext): Promise<string>
  /** The buttons and links after the result. */
  nextSteps?(isComplete: boolean): readonly Child[]
}

/** The running jobs of a session, and the results of the finished ones. */
export class JobList {
  readonly #summary = h('summary')
  readonly #list = h('ul')
  readonly element = h('details', { class: 'jobs card', hidden: true }, this.#summary, this.#list)
  readonly #session: Session
  readonly #events = new EventTarget()
  /** The oldest first. */
  readonly #finished = new Set<HTMLElement>()
  #runningCount = 0

  constructor(session: Session) {
    this.#session = session
    session.warnBeforeEnd(() =>
      this.#runningCount === 0
        ? undefined
        : `${countOf(this.#runningCount, 'job is', 'jobs are')} running, and would stop halfway.`,
    )
  }

  get runningCount(): number {
    return this.#runningCount
  }

  /** Calls back after each job that may have written keys, until `signal` aborts. */
  onKeysWritten(listener: () => void, signal: AbortSignal): void {
    this.#events.addEventListener('written', listener, { signal })
  }

  /** Throws if too many jobs are running. */
  start(job: Job): void {
    if (this.#runningCount >= RUNNING_MAX) {
      throw new Error(`${RUNNING_MAX} jobs are running. Wait for one of them, or cancel it.`)
    }
    const item = h('li')
    this.#list.prepend(item)
    this.#runningCount++
    this.element.open = true
    this.#list.scrollTop = 0
    this.#update()
    this.element.scrollIntoView({ block: 'nearest' })
    void this.#run(job, item).finally(() => {
      this.#runningCount--
      this.#finished.add(item)
      const [oldest = item] = this.#finished
      if (this.#finished.size > FINISHED_MAX) this.#dismiss(oldest)
      this.element.open = true
      this.#update()
      if (job.writesKeys) this.#events.dispatchEvent(new Event('written'))
    })
  }

  async #run(job: Job, item: HTMLElement): Promise<void> {
    const cancelling = new AbortController()
    const signal = AbortSignal.any([this.#session.signal, cancelling.signal])
    // Progress changes too often for a screen reader, so only the result is a live region.
    const state = h('p', { class: 'note' }, 'Starting…')
    const result = h('p', { role: 'status' })
    const bar = h('progress', { 'aria-label': job.title })
    const cancel = button('Cancel job', () => {
      state.textContent = 'Cancelling…'
      cancel.disabled = true
      cancelling.abort(new DOMException('The job was cancelled.', 'AbortError'))
    })
    const controls = h('div', { class: 'bar' }, bar, cancel)
    item.append(h('div', {}, h('strong', {}, job.title), state, result), controls)
    const progress = (text: string, share?: number): void => {
      if (!signal.aborted) state.textContent = text
      if (share !== undefined && Number.isFinite(share)) bar.value = share
    }
    const onWait = (failure: unknown): void => progress(`Retrying: ${messageOf(failure)}`)
    const calls = new RepeatingCalls(this.#session.calls, { signal, onWait })
    let isComplete = false
    try {
      result.textContent = await job.run({ signal, calls, progress })
      isComplete = true
    } catch (error) {
      result.textContent = messageOf(signal.aborted && isAborted(error) ? signal.reason : error)
      result.className = 'failure'
    }
    state.remove()
    const dismiss = button('Dismiss', () => this.#dismiss(item), { class: 'quiet' })
    controls.replaceChildren(...present(job.nextSteps?.(isComplete) ?? []), dismiss)
  }

  #dismiss(item: HTMLElement): void {
    item.remove()
    this.#finished.delete(item)
    this.#update()
  }

  #update(): void {
    const counts = [
      this.#runningCount > 0 && `${this.#runningCount} running`,
      this.#finished.size > 0 && `${this.#finished.size} finished`,
    ]
    this.#summary.textContent = `Jobs: ${present(counts).join(', ')}`
    this.element.hidden = this.#list.childElementCount === 0
  }
}

const createJobList = (session: Session): JobList => new JobList(session)

/** The list belongs to the session, so it is discarded when the user changes. */
export const jobsOf = ({ session }: Page): JobList => session.own(createJobList)
