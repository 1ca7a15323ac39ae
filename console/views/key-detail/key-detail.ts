import { writeAddress } from '../../data/address.js'
import { type ByteString, fromBase64 } from '../../data/byte-string.js'
import { countText } from '../../data/format-numbers.js'
import { idName } from '../../data/hex-ids.js'
import { nameOfKey } from '../../data/keys/key-name.js'
import { kubernetesOwns } from '../../data/kubernetes/kubernetes-owned.js'
import type { KeyReader } from '../../member/key-reader.js'
import { KeyWriter } from '../../member/key-writer.js'
import type { KeyValue } from '../../member/messages.js'
import { button, fact, h, link } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import { emptyBox, fill, type ViewOptions } from '../../page/view.js'
import { pinButton } from '../keys/bookmarks-box.js'
import { draftOf, keyEditor, startDraft } from './key-editor.js'
import { keyHistoryBox } from './key-history-box.js'
import { ownershipNote, restoreWhole } from './kubernetes-owned-box.js'
import { missingKey } from './missing-key.js'
import { valueBox } from './value-box.js'

export interface KeyDetailOptions extends ViewOptions {
  readonly reader: KeyReader
  readonly key: ByteString
  /** Shows the key at this revision, read-only. */
  readonly revision: string | undefined
  /** Called when keys were created or deleted. */
  readonly onTreeChanged: () => void
  readonly onCopy: (value: ByteString) => void
  /** Called when the key was pinned or unpinned. */
  readonly onPin: () => void
}

/** Shows one key: its value, metadata and actions. */
export function keyDetail(options: KeyDetailOptions): HTMLElement {
  const { key, reader } = options
  const region = h('div')
  const load = (): void => {
    void fill({
      ...options,
      region,
      load: async () => {
        const found = await reader.get(key)
        return [found === undefined ? missing(options, load) : content(options, found, load)]
      },
    })
  }
  load()
  return h('article', {}, h('h2', { class: 'key-name' }, nameOfKey(key)), region)
}

function missing(options: KeyDetailOptions, reload: () => void): HTMLElement {
  if (options.revision !== undefined) return emptyBox('This key did not exist at that revision.')
  const onRestored = (): void => {
    reload()
    options.onTreeChanged()
  }
  const { page, key } = options
  if (draftOf(key) === undefined) return missingKey({ ...options, onRestored })
  // The key was deleted during an edit. Keep showing the draft.
  const current: KeyValue = { key: '', create_revision: '0', mod_revision: '0' }
  return keyEditor({ page, key, current, onDone: onRestored })
}

function content(options: KeyDetailOptions, found: KeyValue, reload: () => void): HTMLElement {
  const { page, key, reader, revision } = options
  const value = fromBase64(found.value)
  const below = h('div')
  const tabs = h('div', { class: 'choice', role: 'group', 'aria-label': 'Show' })
  const press = (name: string): void => {
    for (const tab of tabs.children)
      tab.setAttribute('aria-pressed', String(tab.textContent === name))
  }
  const showValue = (): void => {
    press('Value')
    below.replaceChildren(valueBox(key, value))
  }
  const edit = (): void => {
    press('')
    below.replaceChildren(keyEditor({ page, key, current: found, onDone: reload }))
    below.querySelector('textarea')?.focus()
  }
  const showHistory = (): void => {
    const onRestore = (older: ByteString): void => {
      if (kubernetesOwns(older) !== undefined) {
        void restoreWhole({ page, key, current: found, value: older }).then((isDone) => {
          if (isDone) reload()
        })
        return
      }
      startDraft(key, older, found.mod_revision)
      edit()
    }
    press('History')
    below.replaceChildren(keyHistoryBox({ reader, key, current: found, onRestore }))
  }
  const isPast = revision !== undefined
  const owned = kubernetesOwns(value)
  tabs.append(
    button('Value', showValue),
    button('History', showHistory, { 'aria-keyshortcuts': 'h' }),
  )
  const actions = [
    tabs,
    !isPast && owned === undefined && button('Edit', edit, { 'aria-keyshortcuts': 'e' }),
    pinButton(key, options.onPin),
    button('Duplicate…', () => options.onCopy(value)),
    !isPast && button('Delete…', () => remove(options, found, reload), { class: 'danger' }),
  ]
  if (draftOf(key) === undefined || isPast) showValue()
  else edit()
  return h(
    'div',
    { class: 'value-first' },
    below,
    h('div', { class: 'bar before' }, ...actions),
    !isPast && owned !== undefined && ownershipNote(owned),
    h(
      'dl',
      { class: 'facts before' },
      fact('Version', countText(found.version ?? '0')),
      fact('Mod revision', countText(found.mod_revision)),
      fact('Create revision', countText(found.create_revision)),
      fact('Lease', leaseLink(found.lease)),
    ),
  )
}

function leaseLink(lease: string | undefined): HTMLElement | string {
  if (lease === undefined) return 'none'
  const id = idName(lease)
  return link(id, writeAddress('leases', { id }))
}

async function remove(
  { page, key, onTreeChanged }: KeyDetailOptions,
  { mod_revision }: KeyValue,
  reload: () => void,
): Promise<void> {
  let wasChanged = false
  const isDone = await showFormDialog({
    title: 'Delete this key?',
    text: [h('p', { class: 'key-name' }, nameOfKey(key))],
    action: 'Delete',
    isDangerous: true,
    submit: async () => {
      const outcome = await new KeyWriter(page.calls).delete(key, mod_revision)
      wasChanged = outcome.kind === 'changed'
    },
  })
  if (!isDone) return
  page.notify(
    wasChanged
      ? 'The key was changed meanwhile and was not deleted. This is what it is now.'
      : 'The key was deleted.',
  )
  reload()
  if (!wasChanged) onTreeChanged()
}
