import type { Editor, EditorOptions } from '../../editor/editor.js'
import { h } from '../../page/elements.js'

/** Loads the editor on first use. If its file cannot be loaded, falls back to a plain text area. */
export async function loadEditor(options: EditorOptions): Promise<Editor> {
  const loaded = await import('../../editor/editor.js').catch(() => undefined)
  return loaded === undefined ? plainEditor(options) : loaded.createEditor(options)
}

function plainEditor({ text, label, onChange, onSubmit }: EditorOptions): Editor {
  const area = h('textarea', { 'aria-label': label, spellcheck: 'false', rows: 16 })
  area.value = text
  area.addEventListener('input', () => onChange(area.value))
  area.addEventListener('keydown', ({ key, ctrlKey, metaKey }) => {
    if (key === 'Enter' && (ctrlKey || metaKey)) onSubmit()
  })
  const note = 'The editor could not be loaded, so the syntax is not checked. Reload to try again.'
  return {
    element: h('div', {}, area, h('p', { class: 'note' }, note)),
    setText(value) {
      area.value = value
      onChange(area.value)
    },
    setLanguage: () => undefined,
    problem: () => undefined,
    focus: () => area.focus(),
    destroy: () => undefined,
  }
}
