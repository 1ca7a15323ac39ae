/** `etcdctl apply`. */
import { fromBytes } from '../../../../base/bytes/byte-string.js'
import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { failureText } from '../../../../base/failure-text.js'
import { countOf } from '../../../../base/format/count-text.js'
import { keyListText } from '../../../../base/format/key-name.js'
import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { progressLine } from '../../../../cli/progress-line.js'
import { ClientError } from '../../../../client/client-error.js'
import { BulkWriter } from '../../../../key-restore/bulk-writer.js'
import { bytesOfWrite, type KeyStore } from '../../../../key-restore/key-store.js'
import { installNativeLatin1 } from '../../../../platform/native-latin1.js'
import { grpcStore } from '../../session/grpc-store.js'
import type { Session } from '../../session/session.js'
import { untilSignal } from '../../session/signals.js'
import { wantsJson } from '../restore/selection.js'
import { printDifference, printResult } from './apply-output.js'
import { type Change, planApply } from './plan.js'
import { type Prefixes, readWantedKeys } from './wanted-keys.js'

/** A write of up to this size is assumed to fit into a request. */
const SMALL_BYTES_MAX = 16 * 1024

export async function runApply(session: Session): Promise<void> {
  const { flags } = session
  const prefixes = prefixesOf(session)
  const isJson = await wantsJson(session)
  installNativeLatin1()
  const file = await readWantedKeys(session, prefixes)
  const store = await grpcStore(session)
  const plan = await planApply(
    store,
    file,
    flags.isOn('prune') ? prefixes.target : undefined,
  ).catch((error: unknown) =>
    Promise.reject(error instanceof ClientError ? session.failureOf(error) : error),
  )
  const { changes, leased } = plan
  if (changes.length > 0 && file.length === 0) {
    throw new CommandFailure(
      `the file has no keys, so --prune would delete ${countOf(changes.length, 'key')}. ` +
        'To do that, use "etcdctl del --prefix"',
      EXIT.invalidInput,
    )
  }
  if (!isJson) printDifference(session, changes)
  if (leased.length > 0)
    session.console.err(
      `Skipped ${countOf(leased.length, 'key')} with a lease: ${keyListText(leased)}\n`,
    )
  const isDryRun = flags.isOn('dry-run')
  printResult(session, plan, isDryRun ? undefined : await write(session, store, changes))
  if (isDryRun && changes.length > 0) throw new CommandFailure('', EXIT.differs)
}

function prefixesOf({ flags, args }: Session): Prefixes {
  if (args.length !== 1) throw badArguments('apply command needs one file, or - for standard input')
  if (!flags.isGiven('prefix') && (flags.isOn('prune') || flags.isGiven('dest-prefix')))
    throw badArguments('--prune and --dest-prefix require --prefix')
  const bytesOf = (name: string): string => fromBytes(bytesFromText(flags.text(name)))
  const prefix = bytesOf('prefix')
  const target = flags.isGiven('dest-prefix') ? bytesOf('dest-prefix') : prefix
  if (flags.isOn('prune') && prefix !== '' && target === '')
    throw badArguments('--prune with an empty --dest-prefix would delete all other keys')
  return { prefix, target }
}

/** Returns the revision of each transaction, in ascending order. */
async function write(
  session: Session,
  store: KeyStore,
  changes: readonly Change[],
): Promise<number[]> {
  const revisions: number[] = []
  const progress = progressLine('applying', (count) => countOf(count, 'key'))
  await untilSignal(async (signal) => {
    const writer: BulkWriter<Change> = new BulkWriter<Change>(store, {
      signal,
      onWritten(_items, revision) {
        revisions.push(revision)
        progress.show(writer.written, changes.length)
      },
    })
    try {
      await probeLargest(store, changes, signal)
      // If the writes stop halfway, a renamed key should exist twice rather than not at all.
      const isDeletion = ({ wanted }: Change): boolean => wanted === undefined
      const puts = changes.filter((change) => !isDeletion(change))
      await writer.writeAtOnce(puts.concat(changes.filter(isDeletion)), isDeletion)
    } catch (error) {
      const failure = error instanceof ClientError ? session.failureOf(error) : undefined
      const reason = signal.aborted ? 'interrupted' : (failure?.message ?? failureText(error))
      const { written, inDoubt } = writer
      const doubt = inDoubt.length === 0 ? '' : `, and ${inDoubt.length} may have been`
      const state =
        written + inDoubt.length === 0
          ? 'Nothing was written.'
          : `${written} of ${changes.length} changes were written${doubt}. ` +
            'To finish, apply the file again.'
      throw new CommandFailure(`${reason}\n${state}`, failure?.exitCode, error)
    } finally {
      progress.end()
    }
  })
  return revisions.sort((a, b) => a - b)
}

/** Sends the largest write with a false condition, so that an oversized value fails first. */
async function probeLargest(
  store: KeyStore,
  changes: readonly Change[],
  signal: AbortSignal,
): Promise<void> {
  if (changes.length < 2) return
  const largest = changes.reduce((a, b) => (bytesOfWrite(b) > bytesOfWrite(a) ? b : a))
  if (bytesOfWrite(largest) <= SMALL_BYTES_MAX) return
  const writer = new BulkWriter<Change>(store, { signal, onConflict: async () => [] })
  await writer.write([[{ ...largest, seenRevision: Number.MAX_SAFE_INTEGER }]])
}
