import { type ByteString, fromBase64 } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import { leaseName } from '../../data/hex-ids.js'
import { shownName } from '../../data/keys/shown-name.js'
import { kubernetesOwns } from '../../data/kubernetes/kubernetes-owned.js'
import type { ValueFormat } from '../../data/values/value-formats.js'
import type { KeyReader } from '../../member/key-reader.js'
import { KeyWriter } from '../../member/key-writer.js'
import type { KeyValue } from '../../member/messages.js'
import { act } from '../../page/act.js'
import { button, fact, h, link, present } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import { live } from '../../page/live.js'
import { patch } from '../../page/patch.js'
import { emptyBox, type ViewOptions } from '../../page/view.js'
import { pinButton } from '../keys/bookmarks-box.js'
import { type Draft, newDraft } from './drafts.js'
import { KeyEditor } from './key-editor.js'
import { type KeyHistoryBox, keyHistoryBox } from './key-history-box.js'
import { ownershipNote, restoreWhole } from './kubernetes-owned-box.js'
import { missingKey } from './missing-key.js'
import { valueBox } from './value-box.js'

const INTERVAL_MS = 1000
const CHANGED =
  'Nothing was deleted, because another client has changed the key. Click “Delete” again to delete it whatever its value.'
const CREATED_AGAIN =
  'The key was deleted, and another client has created it again. Close this dialog to see the new key.'

interface KeyDetailOptions extends ViewOptions {
  readonly reader: KeyReader
  readonly key: ByteString
  /** Shows the key at this revision, read-only. */
  readonly revision: string | undefined
  /** Restores the key to the revision shown. */
  readonly onRestore: () => Promise<void>
  readonly onCopy: (value: ByteString) => unknown
  /** Called when the key was pinned or unpinned. */
  readonly onPin: () => void
}

/** Shows one key with its metadata and actions, and updates it live until `signal` aborts. */
export class KeyDetail {
  readonly element: HTMLElement
  readonly #options: KeyDetailOptions
  /** Undefined = the key does not exist. */
  #current: KeyValue | undefined
  #isLoaded = false
  #tab: 'value' | 'history' = 'value'
  #format: ValueFormat | undefined
  #history: KeyHistoryBox | undefined
  #editing: Readonly<{ editor: KeyEditor; end: AbortController }> | undefined
  readonly #content = h('div')
  readonly #facts = h('dl', { class: 'facts before' })
  readonly #ownership = h('div', { class: 'before' })
  readonly #valueTab = button('Value', () => this.#showTab('value'))
  readonly #historyTab = button('History', () => this.#showTab('history'), {
    'aria-keyshortcuts': 'h',
  })
  readonly #editButton = button('Edit', () => this.#editCurrent(), { 'aria-keyshortcuts': 'e' })
  readonly #actions: HTMLElement
  readonly #body: HTMLElement

  constructor(options: KeyDetailOptions) {
    this.#options = options
    const { page, signal, key, revision } = options
    const isLive = revision === undefined
    this.#actions = h(
      'div',
      { class: 'bar before' },
      h(
        'div',
        { class: 'choice', role: 'group', 'aria-label': 'Show' },
        this.#valueTab,
        this.#historyTab,
      ),
      isLive ? this.#editButton : button('Restore…', options.onRestore),
      pinButton(page.session, key, options.onPin),
      button('Duplicate…', () => options.onCopy(fromBase64(this.#current?.value))),
      isLive && button('Delete…', () => this.#delete(), { class: 'danger' }),
    )
    this.#body = h(
      'div',
      { class: 'value-first' },
      this.#content,
      this.#actions,
      this.#ownership,
      this.#facts,
    )
    const title = h('h2', { class: 'key-name' }, shownName(key))
    const region = h('div')
    this.element = h('article', {}, title, region)
    const intervalMs = isLive ? INTERVAL_MS : Number.POSITIVE_INFINITY
    live({ page, signal, region, intervalMs, load: () => this.#load() })
  }

  async #load(): Promise<HTMLElement[]> {
    const { reader, key, signal } = this.#options
    // A value may have megabytes, so it is read only if it has changed.
    if (!this.#isLoaded || (await reader.modRevisionOf(key)) !== this.#current?.mod_revision) {
      const current = await reader.get(key)
      if (!signal.aborted) this.#show(current)
    }
    return [this.#body]
  }

  #show(current: KeyValue | undefined): void {
    const isFirst = !this.#isLoaded
    const isNewValue = current?.value !== this.#current?.value
    const hasExisted = this.#current !== undefined
    this.#isLoaded = true
    this.#current = current
    this.#showMetadata()
    const { page, key, revision } = this.#options
    const draft = isFirst && revision === undefined ? page.session.drafts.get(key) : undefined
    if (draft !== undefined) this.#edit(draft)
    else if (this.#editing !== undefined) this.#editing.editor.showCurrent(current)
    else if (current === undefined || !hasExisted) this.#showTab('value')
    else if (this.#tab === 'history') this.#history?.markOutdated()
    else if (isNewValue) this.#showTab('value')
  }

  #showMetadata(): void {
    const current = this.#current
    for (const part of [this.#actions, this.#ownership, this.#facts])
      part.hidden = current === undefined
    if (current === undefined) return
    const owned = kubernetesOwns(fromBase64(current.value))
    const isPast = this.#options.revision !== undefined
    this.#editButton.hidden = owned !== undefined
    patch(this.#ownership, present([!isPast && owned !== undefined && ownershipNote(owned)]))
    patch(this.#facts, [
      fact('Version', countText(current.version ?? '0')),
      fact('Mod revision', countText(current.mod_revision)),
      fact('Create revision', countText(current.create_revision)),
      fact('Lease', leaseLink(current.lease)),
    ])
  }

  /** Closes the editor, whose draft is kept, and marks the tab that replaces it. */
  #select(tab: 'value' | 'history' | undefined): void {
    this.#editing?.end.abort()
    this.#editing = undefined
    this.#valueTab.setAttribute('aria-pressed', String(tab === 'value'))
    this.#historyTab.setAttribute('aria-pressed', String(tab === 'history'))
  }

  #showTab(tab: 'value' | 'history'): void {
    this.#tab = tab
    this.#select(tab)
    const current = this.#current
    if (current === undefined) this.#content.replaceChildren(this.#missing())
    else if (tab === 'value') this.#showValue(fromBase64(current.value))
    else {
      this.#history = keyHistoryBox({
        ...this.#options,
        current,
        onRestore:
          this.#options.revision === undefined ? (older) => this.#restore(older) : undefined,
        onReload: () => this.#showTab('history'),
      })
      this.#content.replaceChildren(this.#history.element)
    }
  }

  /** Keeps the chosen format, the scroll position and the focus across live updates. */
  #showValue(value: ByteString): void {
    const before = this.#content.querySelector('pre.value')
    const [top, hadFocus] = [before?.scrollTop ?? 0, before === document.activeElement]
    const onFormat = (format: ValueFormat): void => {
      this.#format = format
    }
    this.#content.replaceChildren(
      valueBox(this.#options.key, value, { format: this.#format, onFormat }),
    )
    const after = this.#content.querySelector<HTMLElement>('pre.value')
    after?.scrollTo({ top })
    if (hadFocus) after?.focus({ preventScroll: true })
  }

  #missing(): HTMLElement {
    if (this.#options.revision === undefined) return missingKey(this.#options)
    return emptyBox('This key did not exist at that revision.')
  }

  #editCurrent(): void {
    const current = this.#current
    if (current === undefined) return
    const { page, key } = this.#options
    this.#edit(page.session.drafts.get(key) ?? newDraft(current, fromBase64(current.value)))
  }

  #edit(draft: Draft): void {
    const { page, key, signal } = this.#options
    this.#select(undefined)
    const end = new AbortController()
    const onDone = (): void => {
      const { activeElement } = document
      const hadFocus = activeElement === document.body || this.#content.contains(activeElement)
      this.#showTab('value')
      if (hadFocus) this.#editButton.focus()
      page.refresher.refresh()
    }
    const editor = new KeyEditor({
      page,
      signal: AbortSignal.any([signal, end.signal]),
      key,
      draft,
      onDone,
    })
    this.#editing = { editor, end }
    editor.showCurrent(this.#current)
    this.#content.replaceChildren(editor.element)
  }

  async #restore(older: ByteString): Promise<void> {
    const { page, key } = this.#options
    const current = this.#current
    if (current === undefined) return
    if (kubernetesOwns(older) === undefined) {
      if (await this.#mayReplaceDraft()) this.#edit(newDraft(current, older))
    } else if (await restoreWhole({ page, key, current, value: older })) this.#showTab('value')
  }

  async #mayReplaceDraft(): Promise<boolean> {
    const { page, key } = this.#options
    if (!page.session.drafts.has(key)) return true
    return showFormDialog({
      title: 'Discard your draft?',
      text: ['The older version replaces your unsaved edit of this key.'],
      action: 'Discard',
      isDangerous: true,
    })
  }

  async #delete(): Promise<void> {
    const { page, key } = this.#options
    if (this.#current === undefined) return
    const { mod_revision, create_revision, lease } = this.#current
    const until = lease === undefined ? '' : ', or until its lease expires'
    const writer = new KeyWriter(page.calls)
    let wasChanged = false
    await act(page, {
      title: 'Delete this key?',
      text: [
        h('p', { class: 'key-name' }, shownName(key)),
        `You can restore it until the next compaction${until}.`,
      ],
      action: 'Delete',
      isDangerous: true,
      submit: async () => {
        // A key that is written every second could never be deleted with the first condition.
        const isGone = await (wasChanged
          ? writer.deleteAnyVersion(key, create_revision)
          : writer.delete(key, mod_revision))
        if (isGone) return 'The key was deleted.'
        if (wasChanged) throw new Error(CREATED_AGAIN)
        wasChanged = true
        throw new Error(CHANGED)
      },
    })
  }
}

function leaseLink(lease: string | undefined): HTMLElement | string {
  if (lease === undefined) return 'none'
  const id = leaseName(lease)
  return link(id, writeAddress('leases', { id }))
}
