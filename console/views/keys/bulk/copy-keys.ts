import { countOf, countText } from '../../../../src/base/format/count-text.js'
import { keyOfName, nameOfKey } from '../../../../src/base/format/key-name.js'
import { writeAddress } from '../../../data/address.js'
import { type ListScope, scopeText } from '../../../data/keys/key-scope.js'
import { type Job, jobsOf } from '../../../jobs/job-list.js'
import type { Selection } from '../../../member/bulk/key-selection.js'
import { type CopyRequest, copySelection, verbOf } from '../../../member/bulk/prefix-copy.js'
import { busyButton } from '../../../page/busy-button.js'
import { h, link, present } from '../../../page/elements.js'
import { showFormDialog } from '../../../page/form-dialog.js'
import type { Page, ViewOptions } from '../../../page/view.js'
import { outsideViews, sampleList, selectForDialog } from './dialog-parts.js'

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
    text: [h('p', {}, `This copies or moves ${scopeText(scope)}:`), sampleList(selection)],
    fields: [
      {
        name: 'target',
        label: 'New prefix',
        value: nameOfKey(proposed.target),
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
      jobsOf(page).start(copyJob(page, selection, request))
    },
  })
}

function copyJob(page: Page, selection: Selection, request: CopyRequest): Job {
  const { scope, count } = selection
  const { target, isMove } = request
  const verb = verbOf(request)
  return {
    title: `${isMove ? 'Move' : 'Copy'} ${scopeText(scope)} to ${nameOfKey(target) || 'no prefix'}`,
    writesKeys: true,
    async run({ calls, signal, progress }) {
      progress('Checking the target keys…')
      const onProgress = (done: number): void =>
        progress(`${countText(done)} of ${countOf(count, 'key')} ${verb}…`, done / count)
      const options = { ...request, calls, signal, onProgress }
      const { written, atTarget, newer } = await copySelection(selection, options)
      return present([
        `${countOf(written, 'key')} ${verb}.`,
        atTarget > 0 && `${countOf(atTarget, 'key was', 'keys were')} already there.`,
        newer > 0 && `${countOf(newer, 'key')} written after the count stayed in place.`,
      ]).join(' ')
    },
    nextSteps: (isComplete) => [
      !isComplete && busyButton('Try again…', () => copyKeys(outsideViews(page), scope, request)),
      link('Show the keys', writeAddress('keys', { prefix: target })),
    ],
  }
}
