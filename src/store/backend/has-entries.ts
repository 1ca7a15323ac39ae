import { type Steps, wait } from '../../base/scheduling/steps.js'
import type { EngineEntry, EngineRange, KeyValueEngine } from '../../ports/key-value-engine.js'

/** Whether an engine has any key in a range. */
export function* hasEntries(engine: KeyValueEngine, range: EngineRange): Steps<boolean> {
  const iterator = engine.iterator(range)
  try {
    return (yield* wait<readonly EngineEntry[]>((done) => iterator.next(1, done))).length > 0
  } finally {
    iterator.close()
  }
}
