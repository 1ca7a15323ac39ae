/** `etcdctl restore`. */
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { progressLine } from '../../../../cli/progress-line.js'
import { ClientError } from '../../../../client/client-error.js'
import { type KeyRange, type KeyStore, rangeOfKey } from '../../../../key-restore/key-store.js'
import { planRestore, type RestorePlan } from '../../../../key-restore/plan.js'
import {
  failedCount,
  OUTCOMES,
  type Outcome,
  type RestoreReport,
  WRITTEN,
  writtenCount,
} from '../../../../key-restore/report.js'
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
import {
  checkBackupFlags,
  compacted,
  givenRevision,
  keysText,
  selectedRange,
  wantsJson,
} from './selection.js'
import { parseTimeArgument, timeText } from './time-argument.js'
import { parseRevisions, planUndoOf, revisionsText } from './undo.js'

const ALL_KEYS: KeyRange = { key: '\0', end: '\0' }
const RUN_AGAIN = 'Run the same command again to finish the restore.'

/** The old keys, and the revision that they are from. */
interface Origin {
  readonly source: RestoreSource
  readonly revision: number
  readonly close?: () => void
}

export async function runRestoreCommand(session: Session): Promise<void> {
  const { flags, args } = session
  const revisions = flags.isGiven('undo') ? parseRevisions(flags.text('undo')) : undefined
  const hasRange = args.length > 0 || flags.isOn('prefix') || flags.isOn('from-key')
  const range = revisions === undefined || hasRange ? selectedRange(session, 'restore') : ALL_KEYS
  checkFlags(session)
  await wantsJson(session)
  installNativeLatin1()
  const store = await grpcStore(session)
  let origin: Origin | undefined
  try {
    // A wrong endpoint or a missing permission must show before a backup is downloaded.
    await store.range({ range, limit: 1 }).catch((error: unknown) => {
      if (hasRange || store.kindOf(error) !== 'denied') throw error
      throw failureOf(session, error, 0, 'Without a key, --undo reads all keys: add your range.')
    })
    if (revisions !== undefined) {
      const plan = await planUndoOf(session, store, { range, revisions })
      origin = await openOrigin(session, store, plan.range, plan.sourceRevision)
      const undo = { ...plan, source: origin.source }
      return await restore(session, undo, origin.revision, revisionsText(revisions))
    }
    origin = await openOrigin(session, store, range, givenRevision(session))
    const isExact = flags.isOn('exact')
    const request = { range, source: origin.source, revertsChanged: isExact, deletesNewer: isExact }
    const plan = await planRestore(store, request)
    if (await isSourceEmpty(plan)) throw noKeys(range, origin.revision)
    await restore(session, plan, origin.revision)
  } catch (error) {
    throw failureOf(session, error, origin?.revision)
  } finally {
    origin?.close?.()
  }
}

function checkFlags(session: Session): void {
  const { flags, console } = session
  const [mode, other] = ['undo', 'rev', 'time'].filter((one) => flags.isGiven(one))
  if (other !== undefined) throw badArguments(`--${mode} and --${other} are mutually exclusive`)
  if (mode === 'undo' && flags.isOn('exact'))
    throw badArguments('--undo and --exact are mutually exclusive')
  if (mode === undefined && !flags.isGiven('from'))
    throw badArguments(
      'restore command needs --undo, --rev, --time or --from: see "etcdctl history"',
    )
  checkBackupFlags(session)
  if (flags.isOn('exact') && !flags.isOn('yes') && !flags.isOn('dry-run') && !console.isTerminal) {
    throw badArguments(
      '--exact overwrites and deletes keys, so it needs a terminal for the confirmation, or ' +
        '--yes. To see its changes first, use --dry-run',
    )
  }
}

async function openOrigin(
  session: Session,
  store: KeyStore,
  range: KeyRange,
  given: number | undefined,
): Promise<Origin> {
  const { flags } = session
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

async function restore(
  session: Session,
  plan: RestorePlan,
  revision: number,
  undone?: string,
): Promise<void> {
  const { flags, console } = session
  // An undo names every key that it leaves as the revisions made it.
  const isListed = (outcome: Outcome): boolean =>
    WRITTEN.includes(outcome)
      ? flags.isOn('dry-run')
      : undone !== undefined && outcome !== 'unchanged'
  const listed = OUTCOMES.filter(isListed)
  const summaryOf = (report: RestoreReport, isPreview: boolean, isEnded = true) => {
    const isComplete = isEnded && !isPreview && failedCount(report) === 0
    const { baseRevision } = plan
    return { report, revision, baseRevision, undone, listed, isPreview, isComplete }
  }
  const print = (summary: RestoreSummary): void =>
    session.print({ simple: () => reportText(session, summary), json: () => reportJson(summary) })
  const preview = async (): Promise<RestoreSummary> =>
    summaryOf(
      await withProgress('comparing', (options) => previewRestore(plan, { ...options, listed })),
      true,
    )

  if (flags.isOn('dry-run')) return print(await preview())
  if (flags.isOn('exact') && !flags.isOn('yes')) await confirm(session, await preview())
  // After an interruption, the next run starts from a partly restored range.
  if (plan.revertsChanged)
    console.err(`The keys before this run are at revision ${plan.baseRevision}.\n`)
  const report = await untilSignal(async (signal) => {
    try {
      return await withProgress('restoring', (options) =>
        runRestore(plan, { ...options, listed, signal }),
      )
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
    report.outcomes.conflict.count === 0 || undone !== undefined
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
function failureOf(session: Session, error: unknown, revision = 0, advice = ''): unknown {
  if (!(error instanceof ClientError)) return error
  if (error.code === 'COMPACTED') return compacted(revision)
  if (error.code === 'FUTURE_REVISION')
    return new CommandFailure(`revision ${revision} is a future revision: see "etcdctl history"`)
  const failure = session.failureOf(error)
  if (advice === '') return failure
  return new CommandFailure(`${failure.message}\n${advice}`, failure.exitCode, error)
}
