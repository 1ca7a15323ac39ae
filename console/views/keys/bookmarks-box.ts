import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { writeAddress } from '../../data/address.js'
import { shownName } from '../../data/keys/shown-name.js'
import { button, h, link } from '../../page/elements.js'
import type { Session } from '../../page/session.js'

/** Links to the pinned and the recently viewed keys. */
export function bookmarksBox({ bookmarks, isSignedOut }: Session): {
  readonly element: HTMLElement
  refresh(): void
} {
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
            ...keys.map((key) => h('li', {}, link(shownName(key), writeAddress('keys', { key })))),
          ),
        ]
  const refresh = (): void => {
    if (isSignedOut) return
    const { pinned, recent } = bookmarks.read()
    element.hidden = pinned.length + recent.length === 0
    const clearButton = button('Clear recent keys', () => {
      bookmarks.clearRecent()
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
export function pinButton(
  { bookmarks }: Session,
  key: ByteString,
  onChange: () => void,
): HTMLButtonElement {
  const pin = button(
    'Pin',
    () => {
      bookmarks.togglePin(key)
      show()
      onChange()
    },
    { 'aria-keyshortcuts': 'p' },
  )
  const show = (): void => pin.setAttribute('aria-pressed', String(bookmarks.isPinned(key)))
  show()
  return pin
}
