import { failpointText, passFailpoint } from '../../base/fault-injection/failpoints.js'
import type { Completion, KeyValueEngine } from '../../ports/key-value-engine.js'
import { WHOLE_RANGE } from './buckets.js'
import type { ReadGate } from './read-gate.js'

/** Rewrites the engine's files without dead entries, in the background. */
export function defragment(engine: KeyValueEngine, reads: ReadGate, done: Completion): void {
  const openError = failpointText('defragOpenFileError')
  if (openError !== undefined) {
    done(new Error(openError))
    return
  }
  passFailpoint('defragBeforeCopy', () => {
    const rejection = reads.rejection()
    if (rejection !== undefined) {
      done(rejection)
      return
    }
    const end = reads.begin()
    engine.compactRange(WHOLE_RANGE, (error) => {
      end()
      const text = failpointText('defragdbFail')
      const failure = text === undefined ? error : new Error(text)
      if (failure !== undefined) done(failure)
      else passFailpoint('defragBeforeRename', () => done(undefined))
    })
  })
}
