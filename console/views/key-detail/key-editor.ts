import { type ByteString, fromBase64, fromBytes, toText } from '../../data/byte-string.js'
import {
  type EditFormat,
  editedText,
  editFormatOf,
  valueOfEdited,
} from '../../data/values/edited-text.js'
import { isJson, prettyJson } from '../../data/values/value-formats.js'
import { KeyWriter } from '../../member/key-writer.js'
import type { KeyValue } from '../../member/messages.js'
import { button, h } from '../../page/elements.js'
import { messageOf, type Page } from '../../page/view.js'
import { diffBox } from './diff-box.js'

/** An unsaved edit. It survives navigation to another key. */
export interface Draft {
  readonly form: EditFormat
  readonly text: string
  /** The mod_revision on which the edit is based. */
  readonly seenRevision: string
}

const drafts = new Map<ByteString, Draft>()
addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault()
})

export const draftOf = (key: ByteString): Draft | undefined => drafts.get(key)

export function startDraft(key: ByteString, value: ByteString, seenRevision: string): void {
  const form = editFormatOf(value)
  drafts.set(key, { form, text: editedText(form, value), seenRevision })
}

export interface KeyEditorOptions {
  readonly page: Page
  readonly key: ByteString
  readonly current: KeyValue
  /** Called when the edit was saved or discarded. */
  readonly onDone: (wasSaved: boolean) => void
}

/** Edits a value. If the key has changed in the meantime, saving shows the conflict first. */
export function keyEditor({ page, key, current, onDone }: KeyEditorOptions): HTMLElement {
  const value = fromBase64(current.value)
  if (!drafts.has(key)) startDraft(key, value, current.mod_revision)
  let draft = drafts.get(key) as Draft
  const wasJson = isJson(toText(value) ?? '')
  const area = h('textarea', { 'aria-label': 'New value', spellcheck: 'false', rows: 16 })
  area.value = draft.text
  const note = h('p', { class: 'note', role: 'status' })
  const problem = h('div', { role: 'alert' })
  const updateDraft = (change: Partial<Draft>): void => {
    draft = { ...draft, ...change }
    drafts.set(key, draft)
    const isBroken = wasJson && draft.form !== 'base64' && !isJson(draft.text)
    note.textContent = isBroken ? 'The value was JSON and is not any more.' : ''
  }
  const end = (wasSaved: boolean): void => {
    drafts.delete(key)
    onDone(wasSaved)
  }
  const showNewer = (now: KeyValue | undefined, edited: ByteString): void => {
    const seenRevision = now?.mod_revision ?? '0'
    const theirs = fromBase64(now?.value)
    problem.replaceChildren(
      h(
        'div',
        { class: 'state failure' },
        h(
          'p',
          {},
          now === undefined
            ? 'The key was deleted while you edited it. Nothing was saved.'
            : 'This key was changed while you edited it. Nothing was saved. What yours would change:',
        ),
        now !== undefined && diffBox(theirs, edited),
        button('Discard mine', () => end(false)),
        ' ',
        button(now === undefined ? 'Create it with mine' : 'Overwrite with mine', () => {
          updateDraft({ seenRevision })
          void save()
        }),
      ),
    )
  }
  const save = async (): Promise<void> => {
    problem.replaceChildren()
    saveButton.disabled = true
    try {
      const edited = valueOfEdited(draft.form, area.value)
      const change = { value: edited, seenRevision: draft.seenRevision }
      const outcome = await new KeyWriter(page.calls).put(key, change)
      if (outcome.kind === 'changed') showNewer(outcome.now, edited)
      else {
        page.notify(`Saved at revision ${outcome.revision}.`)
        end(true)
      }
    } catch (error) {
      problem.replaceChildren(h('p', { class: 'failure' }, messageOf(error)))
    } finally {
      saveButton.disabled = false
    }
  }
  const saveButton = button('Save', save, { class: 'primary', title: 'Ctrl+Enter' })
  const file = h('input', { type: 'file', hidden: true })
  file.addEventListener('change', async () => {
    const [chosen] = file.files ?? []
    if (chosen === undefined) return
    const given = fromBytes(new Uint8Array(await chosen.arrayBuffer()))
    const form = editFormatOf(given)
    area.value = editedText(form, given)
    updateDraft({ form, text: area.value })
    showForm()
  })
  const formatButton = button('Format JSON', () => {
    area.value = prettyJson(area.value) ?? area.value
    updateDraft({ text: area.value })
  })
  const form = h('span', { class: 'note' })
  const showForm = (): void => {
    form.textContent = draft.form === 'base64' ? 'As base64, since it is no plain text.' : ''
  }
  showForm()
  area.addEventListener('input', () => updateDraft({ text: area.value }))
  area.addEventListener('keydown', (event) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) void save()
  })
  const actions = [
    saveButton,
    button('Cancel', () => end(false)),
    button('From a file…', () => file.click()),
    wasJson && formatButton,
    file,
    form,
  ]
  return h(
    'section',
    { class: 'editor' },
    area,
    note,
    problem,
    h('div', { class: 'bar' }, ...actions),
  )
}
