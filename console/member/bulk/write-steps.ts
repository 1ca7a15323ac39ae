/** Writes the keys of a job in order, and describes how far it got. */
import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { failureText } from '../../../src/base/failure-text.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { keyListText } from '../../../src/base/format/key-name.js'
import { BulkWriter } from '../../../src/key-restore/bulk-writer.js'
import { gatewayStore } from '../gateway-store.js'
import { type GuardedChange, GuardedWriter } from '../guarded-writer.js'
import { type RepeatingCalls, UnknownOutcome } from '../lost-response.js'

export interface BulkOptions {
  readonly calls: RepeatingCalls
  /** Stops the work before the next transaction. One in flight completes, so counts stay exact. */
  readonly signal: AbortSignal
  readonly onProgress: (done: number) => void
  /** Receives the revision of each transaction that was applied. */
  readonly onCommit?: (revision: number, changes?: readonly GuardedChange[]) => void
}

/** The change of one key. A move deletes its `source` in the same transaction. */
export type Step = GuardedChange & Readonly<{ source?: GuardedChange }>

/** The key is sent twice: in the comparison, and in the operation. */
export const bytesOf = ({ key, value = '' }: GuardedChange): number => 2 * key.length + value.length

interface StepsOptions extends BulkOptions {
  readonly countMax?: number | undefined
  /** Follows the count in the error: `of 9 keys were written`. `last` is the last written key. */
  readonly describe: (last: ByteString | undefined) => string
}

interface StepsResult {
  readonly count: number
  readonly failure?: Error
}

/** Stops at the first transaction that fails, or that has a key which changed since it was read. */
export async function writeSteps(
  chunks: AsyncIterable<readonly Step[]> | readonly (readonly Step[])[],
  { calls, signal, countMax, onProgress, onCommit, describe }: StepsOptions,
): Promise<StepsResult> {
  const commit = async (steps: readonly Step[]): Promise<number | undefined> => {
    const changes = steps.flatMap((step) => (step.source ? [step.source, step] : [step]))
    const revision = await new GuardedWriter(calls).commit(changes)
    return revision === undefined ? undefined : Number(revision)
  }
  let last: ByteString | undefined
  const writer: BulkWriter<Step> = new BulkWriter<Step>(
    { ...gatewayStore(calls), concurrency: 1, commit, bytesOf },
    {
      signal,
      countMax,
      onWritten(steps, revision) {
        last = steps.at(-1)?.key
        onCommit?.(revision, steps)
        onProgress(writer.written)
      },
      onRejected(steps, cause) {
        const names = keyListText(steps.map(({ key }) => key))
        throw new Error(`${failureText(cause)} (while writing ${names})`, { cause })
      },
    },
  )
  try {
    await writer.write(chunks)
    return { count: writer.written }
  } catch (error) {
    const cause = error instanceof UnknownOutcome ? error.cause : error
    const { inDoubt } = writer
    const done = `${countText(writer.written)} ${describe(last)}.`
    const doubt =
      inDoubt.length > 0
        ? ` The outcome for the next ${countOf(inDoubt.length, 'key')} is unknown. An undo cannot include them.`
        : ''
    const failure = new Error(`${done}${doubt} Cause: ${failureText(cause)}`, { cause })
    return { count: writer.written, failure }
  }
}
