import { isSwitchedOn, saveSwitch } from './browser-storage.js'
import { h, row } from './elements.js'
import { showFormDialog } from './form-dialog.js'

/** Elements declare their shortcut in `aria-keyshortcuts`, which screen readers announce. */
const KEYS: readonly (readonly [keys: string, meaning: string])[] = [
  ['/', 'Go to a key, or search'],
  ['n', 'New key'],
  ['e', 'Edit the value'],
  ['h', 'Show the key’s history'],
  ['p', 'Pin or unpin the key'],
  ['1 – 9', 'Switch to a view'],
  ['?', 'Show this list'],
]
const TREE_KEYS: readonly (readonly [keys: string, meaning: string])[] = [
  ['↑ ↓', 'Previous or next row'],
  ['→ ←', 'Expand or collapse a folder, or go to the parent folder'],
  ['Home End', 'First or last row'],
  ['Letters', 'Jump to the next matching row'],
  ['Enter', 'Show the key; Tab goes to its value'],
  ['Shift+Enter', 'Show only this folder'],
]
const OTHER_KEYS: readonly (readonly [keys: string, meaning: string])[] = [
  ['Ctrl+Enter', 'Review the edited value; press again to save it'],
  ['Esc', 'Close a dialog or menu'],
]
/**
 * Shortcuts can be disabled: speech input and some assistive tools type letters unintentionally.
 */
const STORAGE_KEY = 'etcd-console.single-keys'

const tableOf = (keys: typeof KEYS): HTMLElement =>
  h('table', {}, ...keys.map(([key, meaning]) => row(h('kbd', {}, key), meaning)))

export const showShortcuts = (): Promise<boolean> =>
  showFormDialog({
    title: 'Keyboard shortcuts',
    text: [
      // Takes the initial focus, so that screen readers read the dialog from the top.
      h('p', { class: 'read-first', tabindex: -1, autofocus: true }, 'Outside input fields:'),
      tableOf(KEYS),
      h('h3', {}, 'In the key tree'),
      tableOf(TREE_KEYS),
      h('h3', {}, 'In editors, dialogs and menus'),
      tableOf(OTHER_KEYS),
    ],
    fields: [
      {
        name: 'single',
        label: 'Enable single-key shortcuts',
        type: 'checkbox',
        value: isSwitchedOn(STORAGE_KEY) ? 'on' : '',
      },
    ],
    action: 'Close',
    isNotice: true,
    submit: async ({ single }) => saveSwitch(STORAGE_KEY, single !== undefined),
  })

/** Events from the editor's shadow root have its host as their target. */
const TYPING_TARGETS = 'input:not(#previews), select, textarea, dialog, .code-editor'

/** Activates the element whose shortcut was pressed, unless the user is typing. */
export function listenForShortcuts(): void {
  document.addEventListener('keydown', (event) => {
    const isTyping = (event.target as Element).closest(TYPING_TARGETS) !== null
    if (isTyping || event.ctrlKey || event.altKey || event.metaKey || event.isComposing) return
    if (event.key.length !== 1 || !isSwitchedOn(STORAGE_KEY)) return
    const found = [...document.querySelectorAll<HTMLElement>('[aria-keyshortcuts]')].find(
      (element) =>
        element.getAttribute('aria-keyshortcuts') === event.key && element.offsetParent !== null,
    )
    if (found === undefined) return
    event.preventDefault()
    if (found instanceof HTMLInputElement) found.select()
    else found.click()
  })
}
