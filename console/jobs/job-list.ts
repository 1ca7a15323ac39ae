/** The jobs of a session. This module does not depend on the DOM. */

import { failureText } from '../../src/base/failure-text.js'
import { isInRange, type KeyRange } from '../../src/key-restore/key-store.js'
import type { RevisionSpan } from '../../src/key-restore/undo.js'
import { spansOf } from '../../src/key-restore/undo.js'
import { withNextStep } from '../data/next-steps.js'
import { fingerprintOf } from '../member/bulk/job-undo.js'
import type { GuardedChange } from '../member/guarded-writer.js'
import type { Calls } from '../member/lost-response.js'
import { RepeatingCalls } from '../member/lost-response.js'
import { ignoringErrors } from '../member/saved-login.js'

/** Browsers open six connections per host, and the views need some of them. */
const RUNNING_MAX = 3
/** The oldest result is dropped for a new one. */
const FINISHED_MAX = 50
const RELOADED =
  'A reload stopped this job. Repeat the action to finish it. ' +
  'An undo cannot include the transactions that were in flight.'

export interface JobContext {
  /** Aborts when the user cancels the job, or the session ends. */
  readonly signal: AbortSignal
  /** Waits for an unreachable member until `signal` aborts. */
  readonly calls: RepeatingCalls
  /** `share` is between 0 and 1. */
  progress(text: string, share?: number): void
  /** Records that a transaction has written keys in this range, which makes the job undoable. */
  record(range: KeyRange, revision: number, changes?: readonly GuardedChange[]): void
}

/** A button after the result of a job, or a link if `action` is an address. */
export type NextStep = readonly [label: string, action: string | (() => unknown)]

/** Work that continues when its view is gone. */
export interface Job {
  readonly title: string
  /** Resolves to the result. If it rejects, the error must say what was done until then. */
  run(context: JobContext): Promise<string>
  nextSteps?(isComplete: boolean): readonly (NextStep | false)[]
}

/** The revisions that a job has written in one range. */
export interface JobWrites {
  readonly range: KeyRange
  revisions: readonly RevisionSpan[]
  /** Of a write in the last revision. A restored cluster reuses the revisions, and even its ID. */
  fingerprint: string
}

/** A job in the list. An entry from before a reload has no next steps. */
export interface JobEntry {
  readonly id: number
  readonly title: string
  readonly writes: JobWrites[]
  state: 'running' | 'cancelling' | 'complete' | 'failed'
  /** The progress, or the result. */
  text: string
  share?: number | undefined
  nextSteps?: readonly NextStep[] | undefined
}

interface JobListOptions {
  readonly session: Readonly<{ calls: Calls; signal: AbortSignal; user: string | undefined }>
  /** One item of the tab's storage. Both methods may throw, and a reload then loses the list. */
  readonly storage: { read(): string | null; write(text: string | undefined): void }
  readonly onChange: () => void
  /** Called after a job that has written keys. */
  readonly onFinished: () => void
}

export const isRunning = ({ state }: JobEntry): boolean =>
  state === 'running' || state === 'cancelling'

/** The running jobs and the results. The entries that can be undone survive a reload. */
export class JobList {
  readonly #options: JobListOptions
  readonly #cancellers = new Map<JobEntry, AbortController>()
  #entries: readonly JobEntry[] = []
  #lastId = 0
  /** False while the storage holds the list of a user who may be about to sign in again. */
  #ownsStorage = true

  constructor(options: JobListOptions) {
    this.#options = options
    const { session, storage } = options
    ignoringErrors(() => {
      const { user, entries = [] } = JSON.parse(storage.read() ?? '{}') as {
        user?: string
        entries?: JobEntry[]
      }
      if (user === session.user) this.#entries = entries
      else this.#ownsStorage = session.user !== undefined
    })
    this.#lastId = this.#entries[0]?.id ?? 0
    this.save()
    session.signal.addEventListener('abort', () => this.save())
  }

  /** The newest first. */
  get entries(): readonly JobEntry[] {
    return this.#entries
  }

  get runningCount(): number {
    return this.#cancellers.size
  }

  /** Throws if the same job, or too many jobs, are running. */
  start(job: Job): void {
    if (this.#entries.some((entry) => isRunning(entry) && entry.title === job.title))
      throw new Error('This job is already running. Wait for it, or cancel it.')
    if (this.runningCount >= RUNNING_MAX)
      throw new Error(`${RUNNING_MAX} jobs are running. Wait for one of them, or cancel it.`)
    const entry: JobEntry = {
      id: ++this.#lastId,
      title: job.title,
      writes: [],
      state: 'running',
      text: 'Starting…',
    }
    this.#entries = [entry, ...this.#entries]
    this.#ownsStorage = true
    void this.#run(job, entry)
  }

  cancel(entry: JobEntry): void {
    if (entry.state !== 'running') return
    this.#update(entry, { state: 'cancelling', text: 'Cancelling…' })
    this.#cancellers.get(entry)?.abort(new DOMException('The job was cancelled.', 'AbortError'))
  }

  dismiss(entry: JobEntry): void {
    this.#entries = this.#entries.filter((other) => other !== entry)
    this.save()
    this.#options.onChange()
  }

  /** Stores the list as it is to be shown after a reload. An ended session leaves nothing. */
  save(): void {
    const { session, storage } = this.#options
    const entries = this.#entries
      .filter(({ writes }) => writes.length > 0 && !session.signal.aborted)
      .map((entry) => ({
        ...entry,
        nextSteps: undefined,
        ...(isRunning(entry) && { state: 'failed', text: RELOADED }),
      }))
    const text = entries.length === 0 ? undefined : JSON.stringify({ user: session.user, entries })
    if (this.#ownsStorage) ignoringErrors(() => storage.write(text))
  }

  async #run(job: Job, entry: JobEntry): Promise<void> {
    const { session, onChange, onFinished } = this.#options
    const canceller = new AbortController()
    this.#cancellers.set(entry, canceller)
    onChange()
    const signal = AbortSignal.any([session.signal, canceller.signal])
    const progress = (text: string, share?: number): void => {
      if (!signal.aborted)
        this.#update(entry, { text, share: Number.isFinite(share) ? share : entry.share })
    }
    const record: JobContext['record'] = (range, revision, changes = []) => {
      const fingerprint = fingerprintOf(
        changes.find(({ key, value }) => value !== undefined && isInRange(key, range)),
      )
      const known = entry.writes.find(
        (one) => one.range.key === range.key && one.range.end === range.end,
      )
      if (known === undefined)
        entry.writes.push({ range, revisions: spansOf([revision]), fingerprint })
      else known.revisions = spansOf([...known.revisions, revision])
      if (known?.revisions.at(-1)?.last === revision) known.fingerprint = fingerprint
    }
    const onWait = (failure: unknown): void => progress(`Retrying: ${failureText(failure)}`)
    const calls = new RepeatingCalls(session.calls, { signal, onWait })
    const [state, text] = await job.run({ signal, calls, progress, record }).then(
      (result) => ['complete', result] as const,
      (error: unknown) => {
        const isAbort = signal.aborted && error instanceof DOMException
        return ['failed', withNextStep(failureText(isAbort ? signal.reason : error))] as const
      },
    )
    this.#cancellers.delete(entry)
    // The job that has just finished may have been started first.
    const dropped = this.#entries.filter((other) => !isRunning(other))[FINISHED_MAX - 1]
    this.#entries = this.#entries.filter((other) => other !== dropped)
    const nextSteps = job.nextSteps?.(state === 'complete').filter((step) => step !== false)
    this.#update(entry, { state, text, nextSteps })
    this.save()
    if (entry.writes.length > 0) onFinished()
  }

  #update(entry: JobEntry, change: Partial<JobEntry>): void {
    Object.assign(entry, change)
    this.#options.onChange()
  }
}
