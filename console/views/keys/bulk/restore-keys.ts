import type { ByteString } from '../../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../../src/base/format/count-text.js'
import {
  planRestore,
  type RestorePlan,
  type RestoreRequest,
} from '../../../../src/key-restore/plan.js'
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
import { writeAddress } from '../../../data/address.js'
import { filterOf, type KeyScope, rangeOf, scopeText } from '../../../data/keys/key-scope.js'
import { samplesText, skippedTexts } from '../../../data/keys/restore-text.js'
import { type Job, jobsOf } from '../../../jobs/job-list.js'
import { gatewayStore } from '../../../member/gateway-store.js'
import { isCompacted } from '../../../member/key-reader.js'
import { RepeatingCalls } from '../../../member/lost-response.js'
import { busyButton } from '../../../page/busy-button.js'
import { button, type Child, h, link, present } from '../../../page/elements.js'
import { showFormDialog } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'
import { checkCount, countField, outsideViews, sampleList, warning } from './dialog-parts.js'

interface PastKeys {
  readonly scope: KeyScope
  readonly revision: string
  /** How precise the revision is, if it was derived from a time. */
  readonly exactness?: string | undefined
  /** Only recreates deleted keys: a key that exists again may belong to another client now. */
  readonly isUndo: boolean
  /** Narrows the scope to the keys that a job has written. */
  readonly written?: ReadonlySet<ByteString> | undefined
}

const keysText = ({ scope, written }: PastKeys): string =>
  written === undefined ? scopeText(scope) : `the keys that a job changed among ${scopeText(scope)}`

const compactedText = ({ revision }: PastKeys): string =>
  `Revision ${countText(revision)} has been compacted, so the cluster no longer has these values. ` +
  'To get the keys back, import them from a snapshot that was saved earlier.'

/** Previews a restore, asks for confirmation, and starts a job. Resolves to whether it did. */
export async function restoreKeys(options: ViewOptions, past: PastKeys): Promise<boolean> {
  const { page, signal } = options
  const { scope, revision, isUndo, written } = past
  const store = gatewayStore(new RepeatingCalls(page.calls, { timeoutMs: 0 }))
  const request: RestoreRequest = {
    range: rangeOf(scope),
    includes: written === undefined ? filterOf(scope) : ({ key }) => written.has(key),
    source: historyAt(store, Number(revision)),
    revertsChanged: !isUndo,
    deletesNewer: !isUndo,
  }
  const plan = await planRestore(store, request, signal)
  const onProgress = ({ examined, total }: RestoreReport): void =>
    page.notify(`${countText(examined)} of ${countOf(total, 'key')} compared…`)
  const preview = await previewRestore(plan, { signal, onProgress }).catch((error: unknown) => {
    if (!isCompacted(error)) throw error
  })
  signal.throwIfAborted()
  page.notify('')
  if (preview !== undefined && writtenCount(preview) > 0) {
    return confirmRestore(page, past, { plan, preview })
  }
  const skipped = preview === undefined ? [] : skippedTexts(preview, 'cannot be restored')
  if (preview !== undefined && skipped.length === 0) {
    page.notify(isUndo ? 'All deleted keys exist.' : 'Nothing has changed since that revision.')
    return false
  }
  const prefix = 'key' in scope ? scope.key : scope.prefix
  const importLink = link('Import from a snapshot', writeAddress('import', { prefix }))
  const reasons = preview === undefined ? [compactedText(past), importLink] : skipped
  const text = reasons.map((reason) => h('p', {}, reason))
  await showFormDialog({ title: 'Nothing can be restored', text, action: 'Close', isNotice: true })
  return false
}

function changeList({ outcomes }: RestoreReport): Child[] {
  const part = (outcome: Outcome, text: string): Child[] => {
    const keys = outcomes[outcome]
    if (keys.count === 0) return []
    return [h('p', {}, `${countOf(keys.count, 'key')} ${text}:`), sampleList(keys)]
  }
  return [
    ...part('recreated', 'deleted since then will be recreated'),
    ...part('reverted', 'changed since then will be overwritten'),
    ...part('deleted', 'created since then will be kept, unless you check the box'),
  ]
}

function confirmRestore(
  page: Page,
  past: PastKeys,
  { plan, preview }: Readonly<{ plan: RestorePlan; preview: RestoreReport }>,
): Promise<boolean> {
  const { scope, revision, exactness, isUndo } = past
  const { keptChanged, deleted } = preview.outcomes
  const count = writtenCount(preview)
  const needsCount = !isUndo && !('key' in scope)
  const exact = { name: 'exact', label: 'Delete the keys created since then' }
  return showFormDialog({
    title: `${countOf(count, 'key differs', 'keys differ')} from revision ${countText(revision)}`,
    text: [
      h('p', {}, `This restores ${keysText(past)}, with the old values and leases.`),
      exactness !== undefined && h('p', {}, exactness),
      ...changeList(preview),
      keptChanged.count > 0 &&
        warning(
          `${countOf(keptChanged.count, 'key')} written again since then will not be overwritten: ${samplesText(keptChanged)}.`,
        ),
      ...skippedTexts(preview, 'will be skipped').map((text) => warning(text)),
    ],
    fields: [
      ...(deleted.count > 0 ? [{ ...exact, type: 'checkbox' } as const] : []),
      ...(needsCount ? [countField(count)] : []),
    ],
    action: 'Restore',
    submit: async (given) => {
      if (needsCount) checkCount(given.count, count)
      jobsOf(page).start(
        restoreJob(page, past, { ...plan, deletesNewer: given.exact !== undefined }),
      )
    },
  })
}

/** Running the job again finishes it, because its plan stays the same. */
function restoreJob(page: Page, past: PastKeys, plan: RestorePlan): Job {
  const doneText = (report: RestoreReport): string =>
    `${countOf(writtenCount(report), 'key')} restored`
  const written = new Set<ByteString>()
  const before = { scope: past.scope, revision: String(plan.baseRevision), isUndo: false, written }
  let canContinue = false
  const job: Job = {
    title: `Restore ${keysText(past)} to revision ${countText(past.revision)}`,
    writesKeys: true,
    async run({ calls, signal, progress }) {
      const store = gatewayStore(calls, written)
      const source = historyAt(store, Number(past.revision))
      const onProgress = (report: RestoreReport): void =>
        progress(`${doneText(report)}…`, report.examined / report.total)
      canContinue = false
      const report = await runRestore({ ...plan, store, source }, { signal, onProgress }).catch(
        (error: unknown) => {
          if (!(error instanceof RestoreInterrupted)) throw error
          const { inDoubt } = error.report
          canContinue = !isCompacted(error.cause)
          const sentences = present([
            `${doneText(error.report)}.`,
            inDoubt > 0 && `The outcome for ${countOf(inDoubt, 'more key')} is unknown.`,
            canContinue ? `Cause: ${error.message}` : compactedText(past),
          ])
          throw new Error(sentences.join(' '), { cause: error })
        },
      )
      const result = [`${doneText(report)}.`, ...skippedTexts(report, 'skipped')].join(' ')
      if (failedCount(report) > 0) throw new Error(result)
      return result
    },
    nextSteps: () => [
      canContinue && button('Continue', async () => jobsOf(page).start(job)),
      !past.isUndo &&
        written.size > 0 &&
        busyButton('Undo…', () => restoreKeys(outsideViews(page), before)),
    ],
  }
  return job
}
