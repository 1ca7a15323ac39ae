/** The APIs that a run must not call, because they are nondeterministic. */
const FORBIDDEN = ['setTimeout', 'setInterval', 'setImmediate', 'Date'] as const

function forbid(name: string): () => never {
  return () => {
    throw new Error(`${name} is outside the simulated world`)
  }
}

/**
 * A replacement for `process.nextTick`, which Node's streams and HTTP modules use. The real queue
 * runs only once there are no more microtasks, which is never during a run.
 */
function createNextTick(): typeof process.nextTick {
  const resolved = Promise.resolve()
  const ticks: (() => void)[] = []
  const runAll = (): void => {
    try {
      for (const tick of ticks) tick()
    } finally {
      ticks.length = 0
    }
  }
  return (callback, ...args) => {
    if (ticks.push(() => callback(...args)) === 1) void resolved.then(runAll)
  }
}

const realNextTick = process.nextTick

/**
 * Wraps a function that prints during a run. Node's streams schedule ticks, which would change the
 * order of the run's own microtasks, so that a traced run would differ from an untraced one.
 */
export function withRealTicks(print: (line: string) => void): (line: string) => void {
  return (line) => {
    const { nextTick } = process
    process.nextTick = realNextTick
    try {
      print(line)
    } finally {
      process.nextTick = nextTick
    }
  }
}

/**
 * Runs a function with Node's clocks, timers and random sources disabled: calling them throws. A
 * run yields only to microtasks, so no other code that needs them runs meanwhile.
 */
export async function withoutRealWorld<T>(run: () => Promise<T>): Promise<T> {
  const globals = globalThis as unknown as Record<string, unknown>
  const kept = new Map<string, unknown>(FORBIDDEN.map((name) => [name, globals[name]]))
  const random = Math.random
  const now = performance.now
  const { hrtime, nextTick } = process
  const { getRandomValues, randomUUID } = crypto
  for (const name of FORBIDDEN) globals[name] = forbid(name)
  process.nextTick = createNextTick()
  Math.random = forbid('Math.random')
  performance.now = forbid('performance.now')
  process.hrtime = Object.assign(forbid('process.hrtime'), { bigint: forbid('process.hrtime') })
  Object.assign(crypto, {
    getRandomValues: forbid('crypto.getRandomValues'),
    randomUUID: forbid('crypto.randomUUID'),
  })
  try {
    return await run()
  } finally {
    for (const [name, value] of kept) globals[name] = value
    Math.random = random
    performance.now = now
    process.hrtime = hrtime
    process.nextTick = nextTick
    Object.assign(crypto, { getRandomValues, randomUUID })
  }
}

/**
 * Runs a function, and returns its result along with the unhandled rejections that occurred
 * meanwhile. In the server, each of them would end the process.
 */
export async function withRejections<T>(
  run: () => Promise<T>,
): Promise<{ readonly result: T; readonly rejections: readonly unknown[] }> {
  const rejections: unknown[] = []
  const onRejection = (reason: unknown): void => {
    rejections.push(reason)
  }
  process.on('unhandledRejection', onRejection)
  try {
    const result = await run()
    // Node reports them between two event-loop iterations.
    await new Promise<void>((resolve) => setImmediate(resolve))
    return { result, rejections }
  } finally {
    process.off('unhandledRejection', onRejection)
  }
}
