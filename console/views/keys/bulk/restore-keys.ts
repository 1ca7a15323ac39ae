import { countOf, countText } from '../../../../src/base/format/count-text.js'
import type { KeyStore } from '../../../../src/key-restore/key-store.js'
import { planRestore } from '../../../../src/key-restore/plan.js'
import {
  failedCount,
  type Outcome,
  type RestoreReport,
  writtenCount,
} from '../../../../src/key-restore/report.js'
import {
  previewRestore,
  RestoreInterrupted,
  runRestore,
} from '../../../../src/key-restore/restore.js'
import { historyAt } from '../../../../src/key-restore/scan.js'
import type { UndoPlan } from '../../../../src/key-restore/undo.js'
import { writeAddress } from '../../../data/address.js'
import { filterOf, type KeyScope, rangeOf, scopeText } from '../../../data/keys/key-scope.js'
import { skippedTexts, sumOfReports } from '../../../data/keys/restore-text.js'
import type { Job, JobEntry } from '../../../jobs/job-list.js'
import { startJob } from '../../../jobs/job-panel.js'
import { planJobUndo } from '../../../member/bulk/job-undo.js'
import { gatewayStore } from '../../../member/gateway-store.js'
import { isCompacted } from '../../../member/key-reader.js'
import { RepeatingCalls } from '../../../member/lost-response.js'
import { type Child, link, paragraph, present, warning } from '../../../page/elements.js'
import { showFormDialog, showNotice } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'
import { checkCount, countField, outsideViews, sampleList } from './dialog-parts.js'

/** What a restore or an undo is about to write. It has one plan for each range of keys. */
interface Restoration {
  readonly title: string
  readonly isUndo: boolean
  /** Each plan reads the old keys at its `sourceRevision`. */
  readonly plans: readonly UndoPlan[]
}

interface PastKeys {
  readonly scope: KeyScope
  readonly revision: string
  /** How precise the revision is, if it was derived from a time. */
  readonly exactness?: string | undefined
}

const COMPACTED =
  'The history has been compacted, so the cluster no longer has the old values. ' +
  'To get the keys back, import them from a snapshot that was saved earlier.'

/** Previews a restore, asks for confirmation, and starts a job. Resolves to whether it did. */
export async function restoreKeys(options: ViewOptions, past: PastKeys): Promise<boolean> {
  const { page, signal } = options
  const { scope, exactness } = past
  const sourceRevision = Number(past.revision)
  const title = `Restore ${scopeText(scope)} to revision ${countText(sourceRevision)}`
  const previewed = await preview(options, async (store) => {
    const source = historyAt(store, sourceRevision)
    const request = {
      range: rangeOf(scope),
      includes: filterOf(scope),
      source,
      revertsChanged: true,
      deletesNewer: true,
    }
    return [{ ...(await planRestore(store, request, signal)), sourceRevision }]
  })
  if (previewed === undefined) return false
  const { plans, report } = previewed
  const newerCount = report.outcomes.deleted.count
  // Newer keys are deleted only on request, unless that is all there is to do.
  const restoredCount = writtenCount(report) - newerCount
  const isOptional = restoredCount > 0 && newerCount > 0
  const count = restoredCount || newerCount
  const exact = {
    name: 'exact',
    type: 'checkbox',
    label: `Also delete the ${countOf(newerCount, 'key')} created since then`,
  } as const
  return showFormDialog({
    title: `${restoredCount === 0 ? 'Delete' : 'Restore'} ${countOf(count, 'key')}?`,
    text: [
      `This restores ${scopeText(scope)} to revision ${countText(sourceRevision)}, with the old values and leases.`,
      exactness !== undefined && exactness,
      ...changeList(report, 'since then', isOptional ? 'kept by default' : 'deleted'),
    ],
    fields: [...(isOptional ? [exact] : []), ...('key' in scope ? [] : [countField(count)])],
    action: restoredCount === 0 ? 'Delete' : 'Restore',
    submit: async (given) => {
      if (!('key' in scope)) checkCount(given.count, count)
      const deletesNewer = !isOptional || given.exact !== undefined
      const chosen = plans.map((plan) => ({ ...plan, deletesNewer }))
      startJob(page, restorationJob(page, { title, isUndo: false, plans: chosen }))
    },
  })
}

/** Previews the undo of exactly the revisions that a job wrote, and starts it after confirmation. */
export async function undoJob(page: Page, { title, writes }: JobEntry): Promise<void> {
  const options = outsideViews(page)
  const previewed = await preview(options, async (store) => {
    const plans: UndoPlan[] = []
    for (const one of writes) plans.push(await planJobUndo(one, store, page.calls, options.signal))
    return plans
  })
  if (previewed === undefined) return
  const { plans, report } = previewed
  await showFormDialog({
    title: `Undo the changes to ${countOf(writtenCount(report), 'key')}?`,
    text: [`This undoes “${title}”.`, ...changeList(report, 'by the job')],
    action: 'Undo',
    submit: async () =>
      startJob(page, restorationJob(page, { title: `Undo: ${title}`, isUndo: true, plans })),
  })
}

/** Undefined = there is nothing to write, and the user has been told why. */
async function preview(
  { page, signal }: ViewOptions,
  plan: (store: KeyStore) => Promise<readonly UndoPlan[]>,
): Promise<{ plans: readonly UndoPlan[]; report: RestoreReport } | undefined> {
  const onProgress = ({ examined, total }: RestoreReport): void =>
    page.notify(`${countText(examined)} of ${countOf(total, 'key')} compared…`)
  let reasons: readonly Child[]
  try {
    page.notify('Reading the history…')
    const plans = await plan(gatewayStore(new RepeatingCalls(page.calls, { signal, timeoutMs: 0 })))
    const report = sumOfReports(
      await Promise.all(plans.map((one) => previewRestore(one, { signal, onProgress }))),
    )
    signal.throwIfAborted()
    if (writtenCount(report) > 0) return { plans, report }
    reasons = skippedTexts(report, 'cannot be restored')
  } catch (error) {
    if (!isCompacted(error)) throw error
    reasons = [COMPACTED, link('Import from a snapshot', writeAddress('import'))]
  } finally {
    page.notify('')
  }
  if (reasons.length === 0) page.notify('Nothing has changed since then.')
  else await showNotice('Nothing can be restored', ...reasons)
  return undefined
}

function changeList(report: RestoreReport, when: string, fateOfNewer = 'deleted'): Child[] {
  const part = (outcome: Outcome, text: string): Child[] => {
    const keys = report.outcomes[outcome]
    if (keys.count === 0) return []
    return [paragraph(`${countOf(keys.count, 'key')} ${text}:`), sampleList(keys)]
  }
  return [
    ...part('recreated', `deleted ${when} will be recreated`),
    ...part('reverted', `changed ${when} will be overwritten`),
    ...part('deleted', `created ${when} will be ${fateOfNewer}`),
    ...skippedTexts(report, 'will be skipped').map((text) => warning(text)),
  ]
}

/** Running the job again finishes it, because its plans stay the same. */
function restorationJob(page: Page, { title, isUndo, plans }: Restoration): Job {
  const doneText = (report: RestoreReport): string => {
    const { count } = report.outcomes.deleted
    if (isUndo) return `The changes to ${countOf(writtenCount(report), 'key')} were undone`
    const restored = `${countOf(writtenCount(report) - count, 'key')} restored`
    return count === 0 ? restored : `${restored}, and ${countOf(count, 'newer key')} deleted`
  }
  let canContinue = false
  const job: Job = {
    title,
    async run({ calls, signal, progress, record }) {
      const reports: RestoreReport[] = []
      const onProgress = (report: RestoreReport): void =>
        progress(`${doneText(sumOfReports([...reports, report]))}…`, report.examined / report.total)
      canContinue = false
      try {
        for (const plan of plans) {
          const store = gatewayStore(calls, (...commit) => record(plan.range, ...commit))
          const source = historyAt(store, plan.sourceRevision)
          reports.push(await runRestore({ ...plan, store, source }, { signal, onProgress }))
          // The undo of a move must not delete targets whose sources it has failed to recreate.
          if (failedCount(sumOfReports(reports)) > 0) break
        }
      } catch (error) {
        if (!(error instanceof RestoreInterrupted)) throw error
        const { inDoubt } = error.report
        canContinue = !isCompacted(error.cause)
        const sentences = present([
          `${doneText(sumOfReports([...reports, error.report]))}.`,
          inDoubt > 0 &&
            `The outcome for ${countOf(inDoubt, 'more key')} is unknown. An undo cannot include them.`,
          canContinue ? `Cause: ${error.message}` : COMPACTED,
        ])
        throw new Error(sentences.join(' '), { cause: error })
      }
      const report = sumOfReports(reports)
      const result = [`${doneText(report)}.`, ...skippedTexts(report, 'skipped')].join(' ')
      if (failedCount(report) > 0) throw new Error(result)
      return result
    },
    nextSteps: () => [canContinue && ['Continue', () => startJob(page, job)]],
  }
  return job
}
