/** The termination signals. */
export const SIGNALS = ['SIGINT', 'SIGTERM'] as const

/** Runs `work` with an AbortSignal that SIGINT and SIGTERM abort instead of killing the process. */
export async function untilSignal<Result>(
  work: (ended: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const ended = new AbortController()
  const end = (): void => ended.abort()
  for (const signal of SIGNALS) process.on(signal, end)
  try {
    return await work(ended.signal)
  } finally {
    for (const signal of SIGNALS) process.off(signal, end)
  }
}

/** Resolves once `signal` is aborted. */
export const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
