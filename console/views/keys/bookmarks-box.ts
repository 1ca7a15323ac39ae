import { writeAddress } from '../../data/address.js'
import type { ByteString } from '../../data/byte-string.js'
import { KeyBookmarks } from '../../data/keys/key-bookmarks.js'
import { nameOfKey } from '../../data/keys/key-name.js'
import { button, h, link } from '../../page/elements.js'

/** Wraps `localStorage`, because even accessing that global can throw. */
export const storage = {
  getItem: (name: string): string | null => localStorage.getItem(name),
  setItem: (name: string, value: string): void => localStorage.setItem(name, value),
}
export const keyBookmarks = new KeyBookmarks(storage, location.pathname)

/** Links to the pinned and the recently viewed keys. */
export function bookmarksBox(): { readonly element: HTMLElement; refresh(): void } {
  const lists = h('div')
  const element = h(
    'details',
    { class: 'kept', hidden: true },
    h('summary', {}, 'Pinned and recent'),
    lists,
  )
  const listOf = (title: string, keys: readonly ByteString[]): HTMLElement[] =>
    keys.length === 0
      ? []
      : [
          h('h3', {}, title),
          h(
            'ul',
            { 'aria-label': title },
            ...keys.map((key) => h('li', {}, link(nameOfKey(key), writeAddress('keys', { key })))),
          ),
        ]
  const refresh = (): void => {
    const { pinned, recent } = keyBookmarks.read()
    element.hidden = pinned.length + recent.length === 0
    const clearButton = button('Clear recent keys', () => {
      keyBookmarks.clearRecent()
      refresh()
    })
    lists.replaceChildren(
      ...listOf('Pinned', pinned),
      ...listOf('Recent', recent),
      ...(recent.length === 0 ? [] : [clearButton]),
    )
  }
  refresh()
  return { element, refresh }
}

/** Pins a key, or removes its pin. */
export function pinButton(key: ByteString, onChange: () => void): HTMLButtonElement {
  const pin = button(
    'Pin',
    () => {
      keyBookmarks.togglePin(key)
      show()
      onChange()
    },
    { 'aria-keyshortcuts': 'p' },
  )
  const show = (): void => pin.setAttribute('aria-pressed', String(keyBookmarks.isPinned(key)))
  show()
  return pin
}
