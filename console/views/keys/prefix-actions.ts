import { writtenCount } from '../../../src/restore/report.js'
import { writeAddress } from '../../data/address.js'
import { toText } from '../../data/byte-string.js'
import { countOf } from '../../data/format-numbers.js'
import { skippedTexts } from '../../data/keys/restore-text.js'
import { actionMenu } from '../../page/action-menu.js'
import { button, type Child, h } from '../../page/elements.js'
import type { Parameters, ViewOptions } from '../../page/view.js'
import { keyExportButton } from './key-export-button.js'
import { copyKeys, deleteKeys, restoreKeys, type Selection } from './prefix-dialogs.js'

interface PrefixActionsOptions extends ViewOptions {
  /** The current URL parameters, which select the keys to act on. */
  readonly shown: () => Parameters
  /** How precise the revision shown is; undefined = it was not derived from a time. */
  readonly exactness: () => string | undefined
  readonly onChanged: () => void
}

interface PrefixActions {
  readonly buttons: readonly HTMLElement[]
  /** Offers to undo a deletion, and lists the keys that a restore skipped. */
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
  const report = (...children: readonly Child[]): void =>
    undo.replaceChildren(h('p', { class: 'state weak' }, ...children))
  const selection = (): Selection => {
    const { prefix = '', find = '' } = shown()
    return { prefix, searchText: toText(find) ?? '' }
  }
  const restore = async (keys: Selection, revision: string, isUndo = false): Promise<void> => {
    const exactness = options.exactness()
    const outcome = await restoreKeys(options, { ...keys, revision, exactness, isUndo })
    if (outcome === undefined) return
    if (shown().rev === undefined) done()
    else page.go(writeAddress('keys', { ...shown(), rev: undefined }))
    const restored = `${countOf(writtenCount(outcome), 'key')} restored.`
    const skipped = skippedTexts(outcome, 'skipped')
    // A notification would disappear before the list is read.
    if (skipped.length > 0) report([restored, ...skipped].join(' '))
    else page.notify(restored)
  }
  const removeAll = button(
    'Delete all…',
    async () => {
      const keys = selection()
      const deletion = await deleteKeys(options, keys)
      if (deletion === undefined) return
      done()
      const { count, undoRevision } = deletion
      report(
        `${countOf(count, 'key')} deleted. `,
        button('Undo…', () => restore(keys, undoRevision, true)),
      )
    },
    { class: 'danger' },
  )
  const copy = button('Copy or move…', async () => {
    const target = await copyKeys(options, selection(), onChanged)
    if (target === undefined) return
    done()
    page.go(writeAddress('keys', { by: shown().by, prefix: target }))
  })
  const restorePast = button('Restore…', () => restore(selection(), shown().rev ?? ''))
  const watch = h('a', { class: 'button' }, 'Watch')
  const saved = () => ({ prefix: shown().prefix ?? '', revision: shown().rev })
  const saves = (['CSV', 'JSON'] as const).map((form) => keyExportButton(options, form, saved))
  const load = h('a', { class: 'button' }, 'Import…')
  const more = actionMenu('More', [...saves, load, copy, removeAll], options.signal)
  return {
    buttons: [watch, more, restorePast],
    undo,
    refresh() {
      const { prefix, rev } = shown()
      const isPast = rev !== undefined
      watch.href = writeAddress('watch', { prefix })
      load.href = writeAddress('import', { prefix })
      load.hidden = isPast
      copy.disabled = isPast
      removeAll.disabled = isPast
      restorePast.hidden = !isPast
      undo.replaceChildren()
    },
  }
}
