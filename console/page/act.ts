import { type CHANGES, ChangeCalls } from '../member/change-calls.js'
import type { Calls } from '../member/lost-response.js'
import { type FormDialogOptions, showFormDialog } from './form-dialog.js'
import type { Page } from './view.js'

/** A change to the cluster, with the dialog that confirms it. */
export interface Action extends Omit<FormDialogOptions, 'submit'> {
  /** Makes the change, and resolves to a sentence that reports it. `calls` survive a lost response. */
  readonly submit: (values: Readonly<Record<string, string>>, calls: Calls) => Promise<string>
}

/** Runs an action, reports its result, and refreshes the page. Resolves to whether it was done. */
export async function act(page: Page, action: Action): Promise<boolean> {
  const calls = new ChangeCalls(page.calls)
  let result = ''
  let wasSubmitted = false
  const isDone = await showFormDialog({
    ...action,
    async submit(values) {
      wasSubmitted = true
      result = await action.submit(values, calls)
    },
  })
  if (isDone) page.notify(result)
  // An action of several steps may have failed halfway.
  if (wasSubmitted) page.refresher.refresh()
  return isDone
}

/** The `submit` of an action that is one call. The dialog's fields are added to `body`. */
export const oneChange =
  (path: keyof typeof CHANGES, body: object, result: string): Action['submit'] =>
  (values, calls) =>
    calls.call(path, { ...body, ...values }).then(() => result)
