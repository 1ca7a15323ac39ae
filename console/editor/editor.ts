/**
 * The CodeMirror editor. It is bundled into a file of its own, which the page loads when a value is
 * first edited, so other modules may import only its types.
 */

import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { json } from '@codemirror/lang-json'
import { yaml } from '@codemirror/lang-yaml'
import {
  bracketMatching,
  HighlightStyle,
  indentOnInput,
  syntaxHighlighting,
} from '@codemirror/language'
import { type Diagnostic, linter, lintGutter } from '@codemirror/lint'
import { Compartment, type Extension } from '@codemirror/state'
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { isMap, isNode, isScalar, parseDocument } from 'yaml'
import { type EditorLanguage, type SyntaxProblem, syntaxProblem } from './syntax-problem.js'

/** For the import of YAML files. The editor's script has the package anyway. */
export const yamlParser = { isMap, isNode, isScalar, parseDocument }

export interface EditorOptions {
  readonly text: string
  readonly label: string
  readonly onChange: (text: string) => void
  /** Receives the result of the validation, shortly after each change. */
  readonly onValidated: (problem: SyntaxProblem | undefined) => void
  /** Called on Ctrl+Enter. */
  readonly onSubmit: () => void
}

export interface Editor {
  readonly element: HTMLElement
  setText(text: string): void
  setLanguage(language: EditorLanguage): void
  /** Validates the current text. */
  problem(): SyntaxProblem | undefined
  focus(): void
  destroy(): void
}

const VALIDATION_DELAY_MS = 300
const GRAMMARS: Readonly<Record<EditorLanguage, () => Extension>> = { text: () => [], json, yaml }

/** The colours are the page's variables, so they follow its light or dark scheme. */
const HIGHLIGHTING = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--accent)' },
  { tag: [tags.string, tags.content], color: 'var(--good)' },
  { tag: [tags.number, tags.bool, tags.null, tags.labelName, tags.typeName], color: 'var(--warn)' },
  { tag: [tags.comment, tags.meta], color: 'var(--soft)' },
])

const THEME = EditorView.theme({
  '&': { fontSize: '0.85rem', maxHeight: '50vh' },
  '&.cm-focused': { outline: '2px solid var(--accent)', outlineOffset: '-1px' },
  '.cm-scroller': { fontFamily: 'var(--mono)' },
  '.cm-content, .cm-gutter': { minHeight: '10rem' },
  '.cm-content': { caretColor: 'var(--text)' },
  '.cm-gutters': { background: 'var(--back)', borderColor: 'var(--line)', color: 'var(--soft)' },
  '.cm-tooltip': { background: 'var(--face)', borderColor: 'var(--line)' },
})

export function createEditor(options: EditorOptions): Editor {
  const { text, label, onChange, onValidated, onSubmit } = options
  let language: EditorLanguage = 'text'
  const problem = (): SyntaxProblem | undefined =>
    syntaxProblem(language, view.state.doc.toString())
  const validate = (): Diagnostic[] => {
    const found = problem()
    onValidated(found)
    if (found === undefined) return []
    const { from, to } = view.state.doc.line(found.line)
    return [{ from, to, severity: 'error', message: found.message }]
  }
  const submit = (): boolean => {
    onSubmit()
    return true
  }
  const syntax = new Compartment()
  const element = document.createElement('div')
  element.className = 'code-editor'
  // In a shadow root, CodeMirror uses a constructed style sheet instead of a style element, which
  // the Content-Security-Policy would block.
  const root = element.attachShadow({ mode: 'open' })
  const view: EditorView = new EditorView({
    doc: text,
    root,
    parent: root,
    extensions: [
      keymap.of([
        { key: 'Ctrl-Enter', run: submit },
        { key: 'Mod-Enter', run: submit },
      ]),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      history(),
      lineNumbers(),
      lintGutter(),
      highlightSpecialChars(),
      indentOnInput(),
      bracketMatching(),
      syntaxHighlighting(HIGHLIGHTING),
      syntax.of([]),
      THEME,
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) onChange(state.doc.toString())
      }),
    ],
  })
  return {
    element,
    setText: (insert) => view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert } }),
    setLanguage(wanted) {
      language = wanted
      const extensions = [GRAMMARS[wanted](), linter(validate, { delay: VALIDATION_DELAY_MS })]
      view.dispatch({ effects: syntax.reconfigure(extensions) })
    },
    problem,
    focus: () => view.focus(),
    destroy: () => view.destroy(),
  }
}
