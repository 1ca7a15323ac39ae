import type { Worker } from 'node:worker_threads'
import { builtProgram } from '../built-program.js'
import { startWorker } from '../start-worker.js'
import type { FileTarget, FileWriter } from './file-writer.js'
import type { LogSink } from './log-sink.js'

/** Bytes that the thread may hold. `LogOutput` queues anything beyond this. */
const UNWRITTEN_BYTES_MAX = 1024 * 1024
/** A write that takes longer counts as stalled, and is no longer waited for, ms. */
const WRITE_WAIT_MS = 20
/** How long an exiting process waits for a stalled disk, ms. */
const FLUSH_MS = 1000

export interface LogWorkerData {
  readonly target: FileTarget
  /** One shared counter: the bytes that the worker has written, modulo 2^32. */
  readonly written: Int32Array
}

/** Sent when the worker is ready, and whenever its writes begin or cease to fail. */
export interface LogWorkerStatus {
  readonly failure: string | undefined
}

export interface ThreadedFileOptions {
  readonly target: FileTarget
  /** Writes on the calling thread, while there is no worker. */
  readonly direct: FileWriter
  /** Bytes that `write` may leave unwritten on a healthy disk. With 0, a crash loses no line. */
  readonly lagBytes: number
  /** The worker's program. Default: the bundled one. */
  readonly program?: URL
}

/**
 * A regular file, written by a worker thread: a write to a hung disk blocks, whatever the flags of
 * the descriptor. The thread pool would not do, because a hung data disk occupies all of its
 * threads just when the log matters. A program that exits at once never starts the worker.
 */
export class ThreadedFileSink implements LogSink {
  readonly isStderr: boolean
  readonly #options: ThreadedFileOptions
  readonly #written = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  readonly #starting: NodeJS.Immediate
  #worker: Worker | undefined
  #isReady = false
  /** The bytes accepted for the worker, modulo 2^32. */
  #accepted = 0
  /** Lines of this event-loop iteration, which share one message. */
  readonly #batch: Uint8Array[] = []
  #batchBytes = 0
  /** Callers of `whenWritten`, oldest first, each with the value of `#accepted` at its call. */
  readonly #waiters: { readonly accepted: number; readonly done: () => void }[] = []
  #isStalled = false
  #failure: string | undefined

  constructor(options: ThreadedFileOptions) {
    this.#options = options
    this.isStderr = 'descriptor' in options.target && options.target.descriptor === 2
    this.#starting = setImmediate(() => this.#start()).unref()
  }

  get failure(): string | undefined {
    return this.#failure
  }

  write(bytes: Uint8Array): number {
    const { direct, lagBytes } = this.#options
    if (!this.#isReady) return direct.write(bytes)
    if (this.#failure !== undefined) throw new Error(this.#failure)
    const unwritten = this.#unwrittenAfter(Atomics.load(this.#written, 0))
    if (unwritten >= UNWRITTEN_BYTES_MAX) return 0
    if (unwritten <= lagBytes) this.#isStalled = false
    this.#accepted = (this.#accepted + bytes.length) | 0
    this.#batchBytes += bytes.length
    this.#batch.push(bytes)
    if (this.#batchBytes > lagBytes / 2) {
      this.#sendBatch()
      if (!this.#isStalled) this.#isStalled = !this.#awaitWritten(lagBytes, WRITE_WAIT_MS)
    } else if (this.#batch.length === 1) setImmediate(() => this.#sendBatch())
    return bytes.length
  }

  whenWritten(done: () => void): void {
    if (!this.#isReady) done()
    else if (this.#waiters.push({ accepted: this.#accepted, done }) === 1) this.#releaseWaiters()
  }

  flush(): void {
    this.#sendBatch()
    if (this.#isReady && this.#failure === undefined) this.#awaitWritten(0, FLUSH_MS)
  }

  close(): void {
    clearImmediate(this.#starting)
    void this.#worker?.terminate()
    this.#options.direct.close()
  }

  #start(): void {
    const workerData: LogWorkerData = { target: this.#options.target, written: this.#written }
    const resourceLimits = { maxYoungGenerationSizeMb: 1 }
    try {
      const { program = builtProgram('log-worker') } = this.#options
      this.#worker = startWorker(program, { workerData, resourceLimits })
    } catch {
      // At the limit of threads or descriptors, a log that can block is better than none.
      return
    }
    this.#worker.on('message', ({ failure }: LogWorkerStatus) => {
      if (!this.#isReady) this.#options.direct.close()
      this.#isReady = true
      this.#failure = failure
    })
    // Every error is followed by `exit`.
    this.#worker.on('error', () => undefined)
    this.#worker.once('exit', () => {
      this.#isReady = false
      Atomics.notify(this.#written, 0)
    })
    this.#worker.unref()
  }

  #sendBatch(): void {
    if (this.#batch.length === 0) return
    // Not a pooled buffer: a message copies the whole buffer behind a view.
    const chunk = new Uint8Array(this.#batchBytes)
    let at = 0
    for (const line of this.#batch.splice(0)) {
      chunk.set(line, at)
      at += line.length
    }
    this.#batchBytes = 0
    this.#worker?.postMessage(chunk)
  }

  /** Without a worker, there is nothing left to wait for. */
  #releaseWaiters(): void {
    const waiters = this.#waiters
    const written = Atomics.load(this.#written, 0)
    const firstUnwritten = this.#isReady
      ? waiters.findIndex(({ accepted }) => ((accepted - written) | 0) > 0)
      : -1
    const released = waiters.splice(0, firstUnwritten === -1 ? waiters.length : firstUnwritten)
    if (waiters.length > 0) {
      const progress = Atomics.waitAsync(this.#written, 0, written).value
      void Promise.resolve(progress).then(() => this.#releaseWaiters())
    }
    for (const { done } of released) done()
  }

  #unwrittenAfter(written: number): number {
    return (this.#accepted - written) | 0
  }

  /** Whether at most `bytesMax` are unwritten within the timeout. */
  #awaitWritten(bytesMax: number, timeoutMs: number): boolean {
    const untilMs = performance.now() + timeoutMs
    for (;;) {
      const written = Atomics.load(this.#written, 0)
      if (this.#unwrittenAfter(written) <= bytesMax) return true
      const leftMs = untilMs - performance.now()
      if (leftMs <= 0) return false
      Atomics.wait(this.#written, 0, written, leftMs)
    }
  }
}
