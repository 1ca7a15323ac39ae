import { countOf } from '../../../../src/base/format/count-text.js'
import { keyOfName } from '../../../../src/base/format/key-name.js'
import { writeAddress } from '../../../data/address.js'
import { type ListScope, rangeOf, scopeText } from '../../../data/keys/key-scope.js'
import { shownName } from '../../../data/keys/shown-name.js'
import type { Job } from '../../../jobs/job-list.js'
import { startJob } from '../../../jobs/job-panel.js'
import type { Selection } from '../../../member/bulk/key-selection.js'
import { type CopyRequest, copySelection, verbOf } from '../../../member/bulk/prefix-copy.js'
import { present } from '../../../page/elements.js'
import { showFormDialog } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'
import { bulkOptions, outsideViews, sampleList, selectForDialog } from './dialog-parts.js'

/** Counts the keys of a scope, asks for a new prefix, and starts a job that copies or moves them. */
export async function copyKeys(
  options: ViewOptions,
  scope: ListScope,
  proposed: CopyRequest = { target: scope.prefix, isMove: false },
): Promise<void> {
  const { page } = options
  const selection = await selectForDialog(options, scope, 'copy or move')
  if (selection === undefined) return
  await showFormDialog({
    title: `Copy or move ${countOf(selection.count, 'key')}`,
    text: [`This copies or moves ${scopeText(scope)}:`, sampleList(selection)],
    fields: [
      {
        name: 'target',
        label: 'New prefix',
        value: shownName(proposed.target),
        isOptional: true,
        hint: 'Replaces the current prefix. If it extends the current prefix, keys that already have it stay. No key is overwritten.',
      },
      {
        name: 'move',
        label: 'Move: delete the original keys',
        type: 'checkbox',
        value: proposed.isMove ? 'on' : '',
        hint: 'Moved keys keep their leases. Copies have no lease and never expire.',
      },
    ],
    action: 'Copy or move',
    submit: async (given) => {
      const request = { target: keyOfName(given.target ?? ''), isMove: given.move !== undefined }
      if (request.target === scope.prefix) throw new Error('The keys already have this prefix.')
      startJob(page, copyJob(page, selection, request))
    },
  })
}

function copyJob(page: Page, selection: Selection, request: CopyRequest): Job {
  const { scope, count } = selection
  const { target, isMove } = request
  const verb = verbOf(request)
  // An undo recreates the sources before it deletes the targets. One prefix may contain the other.
  const outer = [scope.prefix, target].find(
    (one) => scope.prefix.startsWith(one) && target.startsWith(one),
  )
  const movedPrefixes = outer === undefined ? [scope.prefix, target] : [outer]
  const ranges = (isMove ? movedPrefixes : [target]).map((prefix) => rangeOf({ prefix }))
  return {
    title: `${isMove ? 'Move' : 'Copy'} ${scopeText(scope)} to ${shownName(target) || 'no prefix'}`,
    async run(job) {
      job.progress('Checking the target keys…')
      const options = { ...request, ...bulkOptions(job, count, verb, ranges) }
      const { written, atTarget, newer } = await copySelection(selection, options)
      return present([
        `${countOf(written, 'key')} ${verb}.`,
        atTarget > 0 && `${countOf(atTarget, 'key was', 'keys were')} already there.`,
        newer > 0 && `${countOf(newer, 'key')} written after the count stayed in place.`,
      ]).join(' ')
    },
    nextSteps: (isComplete) => [
      !isComplete && ['Try again…', () => copyKeys(outsideViews(page), scope, request)],
      ['Show the keys', writeAddress('keys', { prefix: target })],
    ],
  }
}
