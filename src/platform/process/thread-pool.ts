/**
 * libuv threads for file I/O, the backend and DNS. Slow lookups get at most half of them, so the
 * WAL, the backend, a snapshot and a directory listing always have one each.
 */
const THREADS = 8
const LIBUV_DEFAULT_THREADS = 4

/** Sizes the pool, unless the operator did. Call before anything uses the pool. */
export function sizeThreadPool(environment: NodeJS.ProcessEnv): void {
  environment.UV_THREADPOOL_SIZE ??= String(THREADS)
}

/** How many DNS lookups libuv runs concurrently. */
export const lookupThreadCount = (environment: NodeJS.ProcessEnv): number =>
  Math.ceil((Number(environment.UV_THREADPOOL_SIZE) || LIBUV_DEFAULT_THREADS) / 2)
