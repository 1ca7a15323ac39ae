import { on } from 'node:events'
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import { builtProgram } from '../platform/built-program.js'
import { startWorker } from '../platform/start-worker.js'

/** One file to encrypt or decrypt. Its chunks pass through `port`, followed by null. */
export interface AgeJob {
  readonly operation: 'encrypt' | 'decrypt'
  /** Recipients or identities. */
  readonly keys: readonly string[]
  readonly port: MessagePort
}

/** The output since the last reply, and what follows it. `input` requests one chunk. */
export interface AgeReply {
  readonly output: readonly Uint8Array[]
  readonly next: 'input' | 'end' | { readonly error: string }
}

/** age rejected a key or a file. */
export class AgeError extends Error {
  override readonly name = 'AgeError'
}

interface RunningWorker {
  readonly worker: Worker
  /** Aborted when the worker exits. */
  readonly exit: AbortSignal
}

/**
 * Runs age in a worker thread, which starts at the first use. The worker gets a chunk only when it
 * asks for one and its earlier output has been consumed, so memory use is constant.
 */
export class AgeThread {
  #running: RunningWorker | undefined

  /** Yields the encrypted or decrypted file. Throws an AgeError, or the error of `input`. */
  async *transform(
    job: Omit<AgeJob, 'port'>,
    input: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Buffer> {
    const { worker, exit } = this.#start()
    const { port1: port, port2 } = new MessageChannel()
    const chunks = input[Symbol.asyncIterator]()
    try {
      worker.postMessage({ ...job, port: port2 } satisfies AgeJob, [port2])
      for await (const [reply] of on(port, 'message', { signal: exit })) {
        const { output, next } = reply as AgeReply
        if (typeof next === 'object') throw new AgeError(next.error)
        if (next === 'input') port.postMessage((await chunks.next()).value ?? null)
        if (output.length > 0) yield Buffer.concat(output)
        if (next === 'end') return
      }
    } catch (error) {
      throw exit.aborted ? exit.reason : error
    } finally {
      port.close()
      await chunks.return?.()
    }
  }

  /** Stops the worker. Files in progress fail. */
  async close(): Promise<void> {
    await this.#running?.worker.terminate()
  }

  #start(): RunningWorker {
    if (this.#running?.exit.aborted === false) return this.#running
    const worker = startWorker(builtProgram('age-worker'))
    const exit = new AbortController()
    const fail = (reason: string): void => exit.abort(new Error(`the age thread ${reason}`))
    worker.on('error', (error) => fail(`failed: ${error.message}`))
    worker.on('exit', () => fail('has exited'))
    this.#running = { worker, exit: exit.signal }
    return this.#running
  }
}
