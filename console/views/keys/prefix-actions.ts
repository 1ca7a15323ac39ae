import { writeAddress } from '../../data/address.js'
import type { ListScope } from '../../data/keys/key-scope.js'
import { actionMenu } from '../../page/action-menu.js'
import { button, h } from '../../page/elements.js'
import type { ViewOptions } from '../../page/view.js'
import { copyKeys } from './bulk/copy-keys.js'
import { deleteKeys } from './bulk/delete-keys.js'
import { startExport } from './bulk/export-keys.js'

/** The list of keys that is shown. */
export interface ShownList {
  readonly scope: ListScope
  /** Undefined = the current revision. */
  readonly revision: string | undefined
  readonly isSerializable: boolean
  /** Aborts at the next navigation, so that no dialog opens over another list. */
  readonly signal: AbortSignal
}

interface PrefixActionsOptions extends ViewOptions {
  readonly shown: () => ShownList
  readonly onRestore: (scope: ListScope) => Promise<void>
}

interface PrefixActions {
  readonly buttons: readonly HTMLElement[]
  /** Must be called when another list is shown. */
  refresh(): void
}

/** The bulk actions. Each acts on the keys of the list, whichever key is open. */
export function prefixActions(options: PrefixActionsOptions): PrefixActions {
  const { page, shown, onRestore } = options
  const onList = (open: (options: ViewOptions, scope: ListScope) => Promise<void>) => () =>
    open({ page, signal: shown().signal }, shown().scope)
  const removeAll = button('Delete all…', onList(deleteKeys), { class: 'danger' })
  const copy = button('Copy or move…', onList(copyKeys))
  const restoreAll = button('Restore all…', () => onRestore(shown().scope))
  const watch = h('a', { class: 'button' }, 'Watch')
  const saves = (['CSV', 'JSON', 'YAML'] as const).map((form) =>
    button(`Export as ${form}`, async () => startExport(page, { ...shown(), form })),
  )
  const load = h('a', { class: 'button' }, 'Import…')
  const more = actionMenu('More', [...saves, load, copy, removeAll], options.signal)
  return {
    buttons: [watch, more, restoreAll],
    refresh() {
      const { scope, revision } = shown()
      const isPast = revision !== undefined
      watch.href = writeAddress('watch', { prefix: scope.prefix })
      load.href = writeAddress('import', { prefix: scope.prefix })
      load.hidden = isPast
      copy.disabled = isPast
      removeAll.disabled = isPast
      restoreAll.hidden = !isPast
    },
  }
}
