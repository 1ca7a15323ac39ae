import { Worker, type WorkerOptions } from 'node:worker_threads'

/**
 * The address space for a thread's compiled code, which takes a few MiB. V8's default is up to 512
 * MiB, and strict overcommit counts all of it: V8 aborts the process if it is not available.
 */
const CODE_RANGE_MIB = 32

/** Starts a worker thread that maps little memory. Use it instead of `new Worker`. */
export function startWorker(program: string | URL, options: WorkerOptions = {}): Worker {
  const resourceLimits = { codeRangeSizeMb: CODE_RANGE_MIB, ...options.resourceLimits }
  return new Worker(program, { ...options, resourceLimits })
}
