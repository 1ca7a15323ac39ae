import { countOf, countText } from '../../../../src/base/format/count-text.js'
import { type ListScope, scopeText } from '../../../data/keys/key-scope.js'
import { type Job, jobsOf } from '../../../jobs/job-list.js'
import type { Selection } from '../../../member/bulk/key-selection.js'
import { type Deletion, deleteSelection } from '../../../member/bulk/prefix-delete.js'
import { UnknownOutcome } from '../../../member/lost-response.js'
import { busyButton } from '../../../page/busy-button.js'
import { h } from '../../../page/elements.js'
import { showFormDialog } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'
import {
  checkCount,
  countField,
  outsideViews,
  sampleList,
  selectForDialog,
  warning,
} from './dialog-parts.js'
import { restoreKeys } from './restore-keys.js'

/**
 * Counts the keys of a scope, asks for confirmation, and starts a job that deletes them. A first
 * attempt deletes nothing that has changed since the count. The next one ignores updates, because a
 * key that is written every second could otherwise never be deleted.
 */
export async function deleteKeys(
  options: ViewOptions,
  scope: ListScope,
  ignoresUpdates = false,
): Promise<void> {
  const { page } = options
  const selection = await selectForDialog(options, scope, 'delete')
  if (selection === undefined) return
  const { count } = selection
  await showFormDialog({
    title: `Delete ${countOf(count, 'key')}?`,
    text: [
      h('p', {}, `This deletes ${scopeText(scope)}:`),
      sampleList(selection),
      ignoresUpdates && warning('These keys are deleted even if a client updates them meanwhile.'),
      h(
        'p',
        {},
        'It can be undone until the next compaction. ',
        'A key with a lease can be restored only until that lease expires.',
      ),
    ],
    fields: [countField(count)],
    action: 'Delete',
    isDangerous: true,
    submit: async (given) => {
      checkCount(given.count, count)
      jobsOf(page).start(deletionJob(page, selection, ignoresUpdates))
    },
  })
}

function deletionJob(page: Page, selection: Selection, ignoresUpdates: boolean): Job {
  const { scope, count } = selection
  /** Undefined = nothing was deleted. */
  let undo: Pick<Deletion, 'undoRevision' | 'written'> | undefined
  return {
    title: `Delete ${scopeText(scope)}`,
    writesKeys: true,
    async run({ calls, signal, progress }) {
      const onProgress = (done: number): void =>
        progress(`${countText(done)} of ${countOf(count, 'key')} deleted…`, done / count)
      try {
        const deletion = await deleteSelection(selection, {
          calls,
          signal,
          onProgress,
          ignoresUpdates,
        })
        if (deletion.written?.size !== 0) undo = deletion
        if (deletion.failure !== undefined) throw deletion.failure
        const before = `The last revision before the deletion is ${countText(deletion.undoRevision)}.`
        return `${countOf(deletion.count, 'key')} deleted. ${before}`
      } catch (error) {
        if (error instanceof UnknownOutcome) undo = { undoRevision: selection.revision }
        throw error
      }
    },
    nextSteps(isComplete) {
      const options = outsideViews(page)
      const { undoRevision: revision, written } = undo ?? {}
      return [
        !isComplete && busyButton('Count again…', () => deleteKeys(options, scope, true)),
        revision !== undefined &&
          busyButton('Undo…', () =>
            restoreKeys(options, { scope, revision, written, isUndo: true }),
          ),
      ]
    },
  }
}
