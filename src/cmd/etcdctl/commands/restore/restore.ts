/** `etcdctl restore`. */
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { progressLine } from '../../../../cli/progress-line.js'
import { ClientError } from '../../../../client/client-error.js'
import { type KeyRange, type KeyStore, rangeOfKey } from '../../../../key-restore/key-store.js'
import { planRestore, type RestorePlan } from '../../../../key-restore/plan.js'
import { failedCount, type RestoreReport, writtenCount } from '../../../../key-restore/report.js'
import {
  previewRestore,
  RestoreInterrupted,
  type RestoreOptions,
  runRestore,
} from '../../../../key-restore/restore.js'
import { historyAt, type RestoreSource } from '../../../../key-restore/scan.js'
import { installNativeLatin1 } from '../../../../platform/native-latin1.js'
import { grpcStore } from '../../session/grpc-store.js'
import type { Session } from '../../session/session.js'
import { untilSignal } from '../../session/signals.js'
import { type RestoreSummary, reportJson, reportText } from './report-output.js'
import { repeatedTime, revisionOfTime } from './revision-of-time.js'
import { givenRevision, keysText, selectedRange, wantsJson } from './selection.js'
import { parseTimeArgument, timeText } from './time-argument.js'

const RUN_AGAIN = 'Run the same command again to finish the restore.'

/** The old keys, and the revision that they are from. */
interface Origin {
  readonly source: RestoreSource
  readonly revision: number
  readonly close?: () => void
}

export async function runRestoreCommand(session: Session): Promise<void> {
  const range = selectedRange(session, 'restore')
  checkFlags(session)
  await wantsJson(session)
  installNativeLatin1()
  const store = await grpcStore(session)
  let origin: Origin | undefined
  try {
    // A wrong endpoint or a missing permission must show before a backup is downloaded.
    await store.range({ range, limit: 1 })
    origin = await openOrigin(session, store, range)
    const isExact = session.flags.isOn('exact')
    const request = { range, source: origin.source, revertsChanged: isExact, deletesNewer: isExact }
    await restore(session, await planRestore(store, request), origin.revision)
  } catch (error) {
    throw failureOf(session, error, origin?.revision)
  } finally {
    origin?.close?.()
  }
}

function checkFlags({ flags, console }: Session): void {
  const [hasRevision, hasTime, hasBackup] = ['rev', 'time', 'from'].map((one) => flags.isGiven(one))
  if (hasRevision && hasTime) throw badArguments('--rev and --time are mutually exclusive')
  if (!hasRevision && !hasTime && !hasBackup)
    throw badArguments('restore command needs --rev, --time or --from: see "etcdctl history"')
  if (hasBackup && flags.text('from') === '') throw badArguments('--from is empty')
  const backupFlag = ['identity-file', 'skip-hash-check'].find((one) => flags.isGiven(one))
  if (!hasBackup && backupFlag !== undefined) throw badArguments(`--${backupFlag} requires --from`)
  if (flags.isOn('exact') && !flags.isOn('yes') && !flags.isOn('dry-run') && !console.isTerminal) {
    throw badArguments(
      '--exact overwrites and deletes keys, so it needs a terminal for the confirmation, or ' +
        '--yes. To see its changes first, use --dry-run',
    )
  }
}

async function openOrigin(session: Session, store: KeyStore, range: KeyRange): Promise<Origin> {
  const { flags } = session
  const given = givenRevision(session)
  const instants = flags.isGiven('time')
    ? parseTimeArgument('time', flags.text('time'), Date.now())
    : []
  if (instants.length > 1) throw await repeatedTime(session, instants)
  const [timeMs] = instants
  if (timeMs !== undefined) session.console.err(`Looking for the state at ${timeText(timeMs)}.\n`)
  if (flags.isGiven('from')) {
    const { readBackup } = await import('./backup-source.js')
    return readBackup(session, range, { toRevision: given ?? 0, toTimeMs: timeMs })
  }
  const revision = given ?? (await revisionOfTime(session, range, timeMs ?? 0))
  return { source: historyAt(store, revision), revision }
}

async function restore(session: Session, plan: RestorePlan, revision: number): Promise<void> {
  const { flags, console } = session
  const summaryOf = (report: RestoreReport, isPreview: boolean, isEnded = true) => {
    const isComplete = isEnded && !isPreview && failedCount(report) === 0
    return { report, revision, baseRevision: plan.baseRevision, isPreview, isComplete }
  }
  const print = (summary: RestoreSummary): void =>
    session.print({ simple: () => reportText(session, summary), json: () => reportJson(summary) })
  const preview = async (): Promise<RestoreSummary> =>
    summaryOf(await withProgress('comparing', (options) => previewRestore(plan, options)), true)

  if (await isSourceEmpty(plan)) throw noKeys(plan.range, revision)
  if (flags.isOn('dry-run')) return print(await preview())
  if (flags.isOn('exact') && !flags.isOn('yes')) await confirm(session, await preview())
  // After an interruption, the next run starts from a partly restored range.
  if (flags.isOn('exact'))
    console.err(`The keys before this run are at revision ${plan.baseRevision}.\n`)
  const report = await untilSignal(async (signal) => {
    try {
      return await withProgress('restoring', (options) => runRestore(plan, { ...options, signal }))
    } catch (error) {
      if (!(error instanceof RestoreInterrupted)) throw error
      const hasStarted = writtenCount(error.report) + error.report.inDoubt > 0
      if (hasStarted) print(summaryOf(error.report, false, false))
      if (signal.aborted) throw new CommandFailure(`the restore was interrupted. ${RUN_AGAIN}`)
      throw hasStarted ? failureOf(session, error.cause, revision, RUN_AGAIN) : error.cause
    }
  })
  print(summaryOf(report, false))
  if (failedCount(report) === 0) return
  const advice =
    report.outcomes.conflict.count === 0
      ? ''
      : '. Running the command again overwrites the changes that other clients made meanwhile'
  throw new CommandFailure(`${keysText(failedCount(report))} could not be restored${advice}`)
}

async function isSourceEmpty({ source, range }: RestorePlan): Promise<boolean> {
  for await (const { entries } of source(range)) if (entries.length > 0) return false
  return true
}

async function confirm(session: Session, summary: RestoreSummary): Promise<void> {
  const { reverted, deleted } = summary.report.outcomes
  if (writtenCount(summary.report) === 0) return
  session.console.err(
    `${reportText(session, summary)}This overwrites ${keysText(reverted.count)} and deletes ` +
      `${keysText(deleted.count)}. Continue? [y/N] `,
  )
  const reply = (await session.console.readLine()) ?? ''
  if (!/^y(es)?$/i.test(reply.trim())) throw new CommandFailure('cancelled: nothing was written')
}

async function withProgress(
  what: string,
  work: (options: RestoreOptions) => Promise<RestoreReport>,
): Promise<RestoreReport> {
  const line = progressLine(what, keysText)
  return work({ onProgress: ({ examined, total }) => line.show(examined, total) }).finally(line.end)
}

/** An empty source is a mistake in the command line, which must not look like a success. */
function noKeys({ key, end }: KeyRange, revision: number): CommandFailure {
  const isOneKey = end === rangeOfKey(key).end
  return new CommandFailure(
    `nothing to restore: ${isOneKey ? 'this key did not exist' : 'this range had no keys'} at ` +
      `revision ${revision}. Choose a revision before the deletion` +
      (isOneKey ? ', or add --prefix' : ''),
  )
}

/** Converts the error of a call. `advice` is added unless there is better advice. */
function failureOf(session: Session, error: unknown, revision?: number, advice = ''): unknown {
  if (!(error instanceof ClientError)) return error
  if (error.code === 'COMPACTED') {
    return new CommandFailure(
      `revision ${revision} has been compacted: add --from with a backup location, or with a ` +
        'snapshot file from before the compaction',
    )
  }
  if (error.code === 'FUTURE_REVISION')
    return new CommandFailure(`revision ${revision} is a future revision: see "etcdctl history"`)
  const failure = session.failureOf(error)
  if (advice === '') return failure
  return new CommandFailure(`${failure.message}\n${advice}`, failure.exitCode, error)
}
