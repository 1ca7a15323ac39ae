import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { keyOfName } from '../../../src/base/format/key-name.js'
import { ORDERS, type Order, SEARCH_SCOPES, type SearchScope } from '../../data/keys/key-match.js'
import { shownName } from '../../data/keys/shown-name.js'
import { h, labelled, PLAIN_INPUT } from '../../page/elements.js'

/** Which keys are shown. */
export interface KeyLocation {
  readonly prefix: ByteString
  readonly separator: ByteString
  /** A revision or a time of day, as typed; empty = now. */
  readonly rev: string
}

/** A search within the keys that are shown. */
export interface KeySearch {
  /** Empty = matches all keys. */
  readonly text: string
  readonly searched: SearchScope
  readonly order: Order
}

const SUGGESTIONS_AFTER_MS = 150
const SEARCHED_NAMES: Readonly<Record<SearchScope, string>> = {
  names: 'names',
  values: 'names and values',
}
const ORDER_NAMES: Readonly<Record<Order, string>> = {
  name: 'by name',
  changed: 'recently changed first',
  created: 'recently created first',
  versions: 'most versions first',
}

const choice = <Name extends string>(
  label: string,
  names: readonly Name[],
  texts: Readonly<Record<Name, string>>,
): HTMLSelectElement =>
  h(
    'select',
    { 'aria-label': label },
    ...names.map((name) => h('option', { value: name }, texts[name])),
  )

interface LocationFormOptions {
  readonly onShow: () => void
  /** Keys and folders that begin with what is typed. */
  readonly suggest: (typed: ByteString) => Promise<readonly ByteString[]>
}

/** The form that selects a prefix or jumps to a key. */
export function locationForm({ onShow, suggest }: LocationFormOptions): {
  readonly form: HTMLElement
  read(): KeyLocation
  fill(keyLocation: KeyLocation): void
} {
  const suggestions = h('datalist', { id: 'suggestions' })
  const prefix = h('input', {
    ...PLAIN_INPUT,
    id: 'prefix',
    type: 'search',
    placeholder: 'all keys',
    list: 'suggestions',
    'aria-keyshortcuts': '/',
  })
  const separator = h('input', { ...PLAIN_INPUT, id: 'separator', size: 3 })
  const rev = h('input', {
    ...PLAIN_INPUT,
    id: 'revision',
    size: 8,
    placeholder: 'now',
    title: 'A revision, or a time such as 14:05',
  })
  let timer: ReturnType<typeof setTimeout> | undefined
  prefix.addEventListener('input', () => {
    clearTimeout(timer)
    timer = setTimeout(async () => {
      const typed = prefix.value
      // Suggestions are optional: the field works without them.
      const keys = await suggest(keyOfName(typed)).catch(() => [])
      if (prefix.value !== typed) return
      suggestions.replaceChildren(...keys.map((key) => h('option', { value: shownName(key) })))
    }, SUGGESTIONS_AFTER_MS)
  })
  return {
    form: h(
      'form',
      { class: 'bar', role: 'search', 'aria-label': 'Keys to show', submit: onShow },
      labelled('Key or prefix', prefix),
      suggestions,
      labelled('Separator', separator),
      labelled('At revision', rev),
      h('button', {}, 'Show'),
    ),
    read: () => ({
      prefix: keyOfName(prefix.value),
      separator: keyOfName(separator.value),
      rev: rev.value.trim(),
    }),
    fill(keyLocation) {
      prefix.value = shownName(keyLocation.prefix)
      separator.value = shownName(keyLocation.separator)
      rev.value = keyLocation.rev
    },
  }
}

/** The form that searches the keys that are shown. */
export function searchForm(onSearch: () => void): {
  readonly form: HTMLElement
  read(): KeySearch
  fill(search: KeySearch): void
} {
  const text = h('input', { ...PLAIN_INPUT, id: 'find', type: 'search', placeholder: 'substring' })
  const searched = choice('Search in', SEARCH_SCOPES, SEARCHED_NAMES)
  const order = choice('Sort', ORDERS, ORDER_NAMES)
  return {
    form: h(
      'form',
      { class: 'bar', role: 'search', 'aria-label': 'Search in these keys', submit: onSearch },
      labelled('Find', text),
      searched,
      order,
      h('button', {}, 'Find'),
    ),
    read: () => ({
      text: text.value,
      searched: searched.value as SearchScope,
      order: order.value as Order,
    }),
    fill(search) {
      text.value = search.text
      searched.value = search.searched
      order.value = search.order
    },
  }
}
