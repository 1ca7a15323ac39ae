import { writeAddress } from '../../data/address.js'
import type { ByteString } from '../../data/byte-string.js'
import { button, h } from '../../page/elements.js'
import type { Parameters, ViewOptions } from '../../page/view.js'
import { deleteKeys } from './key-dialogs.js'
import { keyExportButton } from './key-export-button.js'
import { copyKeys, restoreKeys } from './prefix-dialogs.js'

export interface PrefixActionsOptions extends ViewOptions {
  /** The current URL parameters, which select the keys to act on. */
  readonly shown: () => Parameters
  /** How precise the revision shown is; undefined = it was not derived from a time. */
  readonly exactness: () => string | undefined
  readonly onChanged: () => void
}

export interface PrefixActions {
  readonly buttons: readonly HTMLElement[]
  /** Offers to undo a deletion. */
  readonly undo: HTMLElement
  /** Must be called when the selection of keys changes. */
  refresh(): void
}

/** The bulk actions on all keys that are shown. */
export function prefixActions(options: PrefixActionsOptions): PrefixActions {
  const { page, shown, onChanged } = options
  const undo = h('div', { role: 'status' })
  const done = (): void => {
    undo.replaceChildren()
    onChanged()
  }
  const restore = async (prefix: ByteString, revision: string): Promise<void> => {
    const exactness = options.exactness()
    if (!(await restoreKeys(options, { prefix, revision, exactness }))) return
    if (shown().rev === undefined) done()
    else page.go(writeAddress('keys', { ...shown(), rev: undefined }))
  }
  const removeAll = button(
    'Delete all…',
    async () => {
      const { prefix = '' } = shown()
      const revision = await deleteKeys(options, prefix)
      if (revision === undefined) return
      done()
      const before = String(BigInt(revision) - 1n)
      const undoButton = button('Undo…', () => restore(prefix, before))
      undo.append(h('p', { class: 'state weak' }, 'These keys were deleted. ', undoButton))
    },
    { class: 'danger' },
  )
  const copy = button('Copy or move…', async () => {
    const target = await copyKeys(options, shown().prefix ?? '')
    if (target === undefined) return
    done()
    page.go(writeAddress('keys', { by: shown().by, prefix: target }))
  })
  const restorePast = button('Restore…', () => restore(shown().prefix ?? '', shown().rev ?? ''))
  const watch = h('a', { class: 'button' }, 'Watch')
  const saved = () => ({ prefix: shown().prefix ?? '', revision: shown().rev })
  const saves = (['CSV', 'JSON'] as const).map((form) => keyExportButton(options, form, saved))
  const load = h('a', { class: 'button' }, 'Import…')
  return {
    buttons: [watch, ...saves, load, copy, restorePast, removeAll],
    undo,
    refresh() {
      const { prefix, rev } = shown()
      const isPast = rev !== undefined
      watch.href = writeAddress('watch', { prefix, on: '1' })
      load.href = writeAddress('import', { prefix })
      load.hidden = isPast
      copy.disabled = isPast
      removeAll.disabled = isPast
      restorePast.hidden = !isPast
      undo.replaceChildren()
    },
  }
}
