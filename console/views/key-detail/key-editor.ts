import {
  type ByteString,
  fromBase64,
  fromBytes,
  toBase64,
} from '../../../src/base/bytes/byte-string.js'
import { failureText } from '../../../src/base/failure-text.js'
import { countText } from '../../../src/base/format/count-text.js'
import { valueOfEdited } from '../../data/values/edited-text.js'
import { prettyJson } from '../../data/values/value-formats.js'
import type { Editor } from '../../editor/editor.js'
import type { EditorLanguage, SyntaxProblem } from '../../editor/syntax-problem.js'
import { KeyWriter } from '../../member/key-writer.js'
import { isLeaseNotFound } from '../../member/lease-liveness.js'
import type { KeyValue } from '../../member/messages.js'
import {
  bar,
  button,
  type Child,
  h,
  labelled,
  paragraph,
  present,
  warning,
} from '../../page/elements.js'
import { explanationOf, type ViewOptions } from '../../page/view.js'
import { diffBox } from './diff-box.js'
import { type Draft, newDraft } from './drafts.js'
import { loadEditor } from './load-editor.js'

const LANGUAGE_NAMES: Readonly<Record<EditorLanguage, string>> = {
  text: 'Text',
  json: 'JSON',
  yaml: 'YAML',
}

interface KeyEditorOptions extends ViewOptions {
  readonly key: ByteString
  readonly draft: Draft
  /** Called when the edit was saved or discarded. */
  readonly onDone: () => void
}

/** A write that the user has reviewed. */
type Write = Parameters<KeyWriter['put']>[1]

/** Edits a value. Saving takes two steps: the user reviews a diff, and then confirms it. */
export class KeyEditor {
  readonly element: HTMLElement
  readonly #options: KeyEditorOptions
  readonly #writer: KeyWriter
  /** Aborts when the draft is saved or discarded. */
  readonly #ending = new AbortController()
  #draft: Draft
  /** The draft as it would be without any edit. */
  #original: Draft | undefined
  #editor: Editor | undefined
  /** The write that the visible diff describes. Any edit discards it. */
  #reviewed: Write | undefined
  /** The element that the editor replaces when it has loaded. */
  #slot: HTMLElement = h(
    'div',
    { 'aria-busy': 'true' },
    h('p', { class: 'state' }, 'Loading the editor…'),
  )
  readonly #concurrentChange = h('div', { role: 'status' })
  readonly #validation = h('p', { class: 'note', role: 'status' })
  readonly #review = h('div', { class: 'review', role: 'status' })
  readonly #language: HTMLSelectElement = h(
    'select',
    { change: () => this.#setLanguage(this.#language.value as EditorLanguage) },
    ...Object.entries(LANGUAGE_NAMES).map(([value, name]) => h('option', { value }, name)),
  )
  readonly #format = button('Format JSON', () =>
    this.#editor?.setText(prettyJson(this.#draft.text) ?? this.#draft.text),
  )
  readonly #file = h('input', { type: 'file', hidden: true, change: () => this.#loadFile() })
  readonly #tools = h(
    'div',
    { class: 'bar', hidden: true },
    button('Review changes', () => this.#showReview(), { class: 'primary', title: 'Ctrl+Enter' }),
    button('Cancel', () => this.#end()),
    button('From file…', () => this.#file.click()),
    this.#format,
    labelled('Syntax', this.#language),
    this.#file,
  )

  constructor(options: KeyEditorOptions) {
    this.#options = options
    const signal = AbortSignal.any([options.signal, this.#ending.signal])
    this.#writer = new KeyWriter(options.page.calls, signal)
    this.#draft = options.draft
    this.#update({})
    const parts = [this.#concurrentChange, this.#slot, this.#validation, this.#tools, this.#review]
    this.element = h('section', { class: 'editor' }, ...parts)
    void this.#load()
  }

  /** Reports a concurrent change, and leaves the draft alone. Undefined = the key was deleted. */
  showCurrent(current: KeyValue | undefined): void {
    if (current?.mod_revision === this.#draft.base.mod_revision) return
    const what =
      current === undefined ? 'deleted' : `changed at revision ${countText(current.mod_revision)}`
    const text = `This key was ${what} while you were editing it. Your draft is kept.`
    this.#concurrentChange.replaceChildren(warning(text))
  }

  async #load(): Promise<void> {
    const { signal } = this.#options
    const editor = await loadEditor({
      text: this.#draft.text,
      label: 'New value',
      onChange: (text) => this.#update({ text }),
      onValidated: (problem) => this.#showValidation(problem),
      onSubmit: () => {
        if (this.#reviewed === undefined) this.#showReview()
        else void this.#save(this.#reviewed)
      },
    })
    if (signal.aborted) {
      editor.destroy()
      return
    }
    signal.addEventListener('abort', () => editor.destroy())
    this.#editor?.destroy()
    this.#editor = editor
    this.#slot.replaceWith(editor.element)
    this.#slot = editor.element
    this.#tools.hidden = false
    this.#setLanguage(this.#draft.language)
    editor.focus()
  }

  #update(change: Partial<Draft>): void {
    this.#draft = { ...this.#draft, ...change }
    const { page, key } = this.#options
    const { form, text, base } = this.#draft
    if (this.#original?.base !== base) this.#original = newDraft(base, fromBase64(base.value))
    // A draft without a change would only hide the later versions of the key.
    if (form === this.#original.form && text === this.#original.text)
      page.session.drafts.delete(key)
    else page.session.drafts.set(key, this.#draft)
    this.#show(undefined)
  }

  #setLanguage(language: EditorLanguage): void {
    this.#update({ language })
    this.#language.value = language
    this.#language.disabled = this.#draft.form === 'base64'
    this.#format.hidden = language !== 'json'
    this.#showValidation(undefined)
    this.#editor?.setLanguage(language)
  }

  #showValidation(problem: SyntaxProblem | undefined): void {
    const { form, language } = this.#draft
    const hint = form === 'base64' ? 'This value is not plain text, so it is edited as base64.' : ''
    this.#validation.classList.toggle('failure', problem !== undefined)
    this.#validation.textContent =
      problem === undefined
        ? hint
        : `Invalid ${LANGUAGE_NAMES[language]} in line ${problem.line}: ${problem.message}`
  }

  async #loadFile(): Promise<void> {
    const [chosen] = this.#file.files ?? []
    if (chosen === undefined) return
    const draft = newDraft(this.#draft.base, fromBytes(new Uint8Array(await chosen.arrayBuffer())))
    // Otherwise, choosing the same file again would fire no event.
    this.#file.value = ''
    const isSameForm = draft.form === this.#draft.form
    this.#update(draft)
    // A new editor has no undo history, whose text would be saved in the wrong form.
    if (!isSameForm) return this.#load()
    this.#editor?.setText(draft.text)
    this.#setLanguage(draft.language)
  }

  /** Replaces the review. `write` is what Ctrl+Enter then saves. */
  #show(write: Write | undefined, ...children: readonly Child[]): void {
    this.#reviewed = write
    this.#review.replaceChildren(...present(children))
    if (children.length > 0) this.#review.scrollIntoView({ block: 'nearest' })
  }

  #showReview(): void {
    const { form, text, base } = this.#draft
    let value: ByteString
    try {
      value = valueOfEdited(form, text)
    } catch (error) {
      this.#show(undefined, h('p', { class: 'failure' }, failureText(error)))
      return
    }
    const problem = this.#editor?.problem()
    this.#showValidation(problem)
    const write = { value, seenRevision: base.mod_revision }
    const isValid = problem === undefined
    const save = button(isValid ? 'Save' : 'Save with the syntax error', () => this.#save(write), {
      class: isValid ? 'primary' : 'danger',
    })
    const diff = diffBox(fromBase64(base.value), value)
    this.#show(isValid ? write : undefined, h('h3', {}, 'Your changes'), diff, save)
  }

  async #save(write: Write): Promise<void> {
    const { page, key } = this.#options
    const { text } = this.#draft
    this.#show(undefined, h('p', { class: 'note' }, 'Saving…'))
    try {
      const outcome = await this.#writer.put(key, write)
      if (outcome.kind === 'changed') {
        this.#showConflict(outcome.now, write.value)
        return
      }
      page.notify(`Saved at revision ${countText(outcome.revision)}.`)
      if (this.#ending.signal.aborted) return
      if (this.#draft.text === text) this.#end()
      else this.#continueAfterSave(write.value, outcome.revision)
    } catch (error) {
      if (!isLeaseNotFound(error)) {
        const again = button('Try again', () => this.#save(write))
        this.#show(undefined, h('p', { class: 'failure' }, explanationOf(error)), again)
        if (!this.element.isConnected) page.notify(explanationOf(error))
        return
      }
      const reason =
        'Nothing was saved, because the lease of this key has expired. Without a lease, the key will never expire.'
      this.#offer(
        { value: write.value, seenRevision: '0' },
        'Create it without a lease',
        paragraph(reason),
      )
    }
  }

  /** Keeps what was typed while the request was in flight, as an edit of the saved value. */
  #continueAfterSave(value: ByteString, mod_revision: string): void {
    this.#update({ base: { ...this.#draft.base, value: toBase64(value), mod_revision } })
    this.#concurrentChange.replaceChildren()
  }

  #showConflict(current: KeyValue | undefined, value: ByteString): void {
    if (current === undefined) {
      const { lease } = this.#draft.base
      const write = { value, seenRevision: '0', ...(lease !== undefined && { lease }) }
      this.#offer(
        write,
        'Create it again',
        paragraph('Nothing was saved, because the key was deleted.'),
      )
      return
    }
    this.#offer(
      { value, seenRevision: current.mod_revision },
      'Overwrite',
      paragraph(
        'Nothing was saved, because the key has changed. Overwriting it makes these changes:',
      ),
      diffBox(fromBase64(current.value), value),
    )
  }

  /** Explains why a save failed, and offers another write. */
  #offer(write: Write, action: string, ...explanation: readonly Child[]): void {
    const discard = button('Discard my draft', () => this.#end())
    const buttons = bar(
      discard,
      button(action, () => this.#save(write)),
    )
    this.#show(undefined, h('div', { class: 'state failure' }, ...explanation, buttons))
  }

  #end(): void {
    this.#ending.abort()
    this.#options.page.session.drafts.delete(this.#options.key)
    this.#options.onDone()
  }
}
