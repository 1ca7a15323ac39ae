import { countOf, countText } from '../../../../src/base/format/count-text.js'
import { type ListScope, rangeOf, scopeText } from '../../../data/keys/key-scope.js'
import type { Job } from '../../../jobs/job-list.js'
import { startJob } from '../../../jobs/job-panel.js'
import type { Selection } from '../../../member/bulk/key-selection.js'
import { deleteSelection } from '../../../member/bulk/prefix-delete.js'
import { warning } from '../../../page/elements.js'
import { showFormDialog } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'
import {
  bulkOptions,
  checkCount,
  countField,
  outsideViews,
  sampleList,
  selectForDialog,
} from './dialog-parts.js'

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
      `This deletes ${scopeText(scope)}:`,
      sampleList(selection),
      ignoresUpdates && warning('These keys are deleted even if a client updates them meanwhile.'),
      'It can be undone until the next compaction. ' +
        'A key with a lease can be restored only until that lease expires.',
    ],
    fields: [countField(count)],
    action: 'Delete',
    isDangerous: true,
    submit: async (given) => {
      checkCount(given.count, count)
      startJob(page, deletionJob(page, selection, ignoresUpdates))
    },
  })
}

function deletionJob(page: Page, selection: Selection, ignoresUpdates: boolean): Job {
  const { scope, count } = selection
  return {
    title: `Delete ${scopeText(scope)}`,
    async run(job) {
      const options = bulkOptions(job, count, 'deleted', [rangeOf(scope)])
      const deletion = await deleteSelection(selection, { ...options, ignoresUpdates })
      if (deletion.failure !== undefined) throw deletion.failure
      const before = `The last revision before the deletion is ${countText(deletion.undoRevision)}.`
      return `${countOf(deletion.count, 'key')} deleted. ${before}`
    },
    nextSteps: (isComplete) => [
      !isComplete && ['Count again…', () => deleteKeys(outsideViews(page), scope, true)],
    ],
  }
}
