import {
  type ByteString,
  fromText,
  keyAfter,
  prefixEnd,
} from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { nameOfKey } from '../../../src/base/format/key-name.js'
import type { StoredEntry } from '../../../src/key-restore/key-store.js'
import { scan } from '../../../src/key-restore/scan.js'
import { excerptAt, type FoundKey, matcher, sortedKeys } from '../../data/keys/key-match.js'
import { readKubernetes } from '../../data/kubernetes/kubernetes-object.js'
import { gatewayReader } from '../../member/gateway-store.js'
import { KeyReader } from '../../member/key-reader.js'
import { button, h, link } from '../../page/elements.js'
import { TreeNavigation } from '../../page/tree-navigation.js'
import { failureBox, isAborted, type ViewOptions } from '../../page/view.js'
import type { KeySearch } from './key-search.js'
import { KeySummaries } from './key-summaries.js'

/** Keys that a search scans before it offers to continue. */
const SCANNED_MAX = 100_000
const SHOWN_MAX = 500
const DRAWN_EVERY_MS = 400

interface KeyResultsOptions extends ViewOptions {
  readonly search: KeySearch
  readonly prefix: ByteString
  readonly revision: string | undefined
  /** Searches the member's local data, which needs no quorum. */
  readonly isSerializable: boolean
  /** The address that opens a key next to the results. */
  readonly addressOf: (key: ByteString) => string
}

/** The list of search results. */
export class KeyResults {
  readonly element: HTMLElement
  readonly #options: KeyResultsOptions
  readonly #state = h('p', { class: 'note', role: 'status' })
  readonly #list = h('ul', { role: 'tree', 'aria-label': 'Keys found' })
  readonly #navigation = new TreeNavigation(this.#list)
  readonly #found: FoundKey[] = []
  readonly #summaries: KeySummaries
  /** The rows that are shown. A redraw reuses them, so that their values are read once. */
  #items = new Map<ByteString, HTMLElement>()
  #selected: ByteString | undefined
  #scanned = 0
  /** Where the search continues, so that a retry counts no key twice. */
  #next: ByteString | undefined

  constructor(options: KeyResultsOptions) {
    this.#options = options
    const reader = new KeyReader({ ...options, calls: options.page.calls })
    this.#summaries = new KeySummaries(reader, options.signal)
    this.element = h('div', { class: 'tree' }, this.#state, this.#list)
    void this.#search()
  }

  select(key: ByteString | undefined): void {
    this.#selected = key
    for (const row of this.#list.querySelectorAll('a')) this.#mark(row)
  }

  /** Reads the summary of a key again. */
  refresh(key: ByteString): void {
    const item = this.#items.get(key)
    if (item !== undefined) this.#summaries.refresh(item)
  }

  #mark(row: HTMLAnchorElement): void {
    const isSelected = this.#selected !== undefined && row.title === nameOfKey(this.#selected)
    row.setAttribute('aria-selected', String(isSelected))
  }

  async #search(): Promise<void> {
    const { page, signal, prefix, revision, search, isSerializable } = this.#options
    const isKeysOnly = search.searched === 'names'
    const find = matcher(search.text)
    const end = this.#scanned + SCANNED_MAX
    let drawnMs = 0
    // Removes the button that started this search, because a second click would scan twice.
    this.#state.replaceChildren('Searching…')
    const range = { key: this.#next ?? prefix, end: prefixEnd(prefix) }
    const past = revision === undefined ? undefined : Number(revision)
    const options = { signal, revision: past, isKeysOnly, isSerializable }
    try {
      for await (const { entries: keys, remaining } of scan(
        gatewayReader(page.calls),
        range,
        options,
      )) {
        for (const entry of keys) this.#addIfMatching(entry, find)
        this.#scanned += keys.length
        const last = keys.at(-1)
        if (last !== undefined) this.#next = keyAfter(last.key)
        if (remaining > keys.length && this.#scanned >= end) {
          this.#draw()
          this.#state.append(
            ' ',
            button('Continue the search', () => this.#search()),
          )
          return
        }
        if (performance.now() - drawnMs < DRAWN_EVERY_MS) continue
        drawnMs = performance.now()
        this.#draw()
        this.#state.append(' Searching…')
      }
      this.#draw()
    } catch (error) {
      if (signal.aborted || isAborted(error)) return
      this.#state.replaceChildren(failureBox(error, () => this.#search()))
    }
  }

  #addIfMatching(entry: StoredEntry, find: (bytes: ByteString) => number): void {
    const { key, value, createRevision, modRevision, version } = entry
    const isNamed = find(key) >= 0
    const at = isNamed ? -1 : find(value)
    if (!isNamed && at < 0) return
    this.#found.push({
      key,
      createRevision,
      modRevision,
      version,
      ...(at >= 0 && {
        excerpt: this.#excerpt(value, at),
      }),
    })
  }

  /**
   * A match in a Kubernetes object is surrounded by binary data, so show the object's name instead.
   */
  #excerpt(value: ByteString, at: number): string {
    const object = readKubernetes(value)
    if (object !== undefined) return `${object.kind} ${object.name}`
    return excerptAt(value, at, fromText(this.#options.search.text).length)
  }

  #draw(): void {
    const { search, addressOf } = this.#options
    const shown = sortedKeys(this.#found, search.order).slice(0, SHOWN_MAX)
    const itemOf = (found: FoundKey): HTMLElement => {
      const row = link(nameOfKey(found.key), addressOf(found.key), {
        title: nameOfKey(found.key),
        'data-row': true,
        role: 'treeitem',
        tabindex: -1,
      })
      const note = this.#noteOf(found)
      const classes = found.excerpt === undefined ? 'excerpt' : 'excerpt preview'
      if (note !== '') row.append(h('span', { class: classes }, note))
      this.#mark(row)
      return this.#summaries.item(found.key, row)
    }
    this.#items = new Map(
      shown.map((found) => [found.key, this.#items.get(found.key) ?? itemOf(found)]),
    )
    const rows = [...this.#items.values()]
    const hadFocus = this.#list.contains(document.activeElement)
    const focusedTitle = document.activeElement?.getAttribute('title')
    this.#list.replaceChildren(...rows)
    this.#navigation.ensureStop()
    if (hadFocus)
      rows
        .find((row) => row.querySelector('a')?.title === focusedTitle)
        ?.querySelector('a')
        ?.focus()
    const isPart = shown.length < this.#found.length
    this.#state.textContent = [
      `${countText(this.#found.length)} of ${countOf(this.#scanned, 'key')} found.`,
      ...(isPart ? [`Showing the first ${SHOWN_MAX}.`] : []),
    ].join(' ')
  }

  /** The excerpt around the match, or else the value that the results are sorted by. */
  #noteOf({ excerpt, modRevision, createRevision, version }: FoundKey): string {
    if (excerpt !== undefined) return `match: ${excerpt}`
    switch (this.#options.search.order) {
      case 'name':
        return ''
      case 'changed':
        return `revision ${countText(modRevision)}`
      case 'created':
        return `created at revision ${countText(createRevision)}`
      case 'versions':
        return countOf(version, 'version')
    }
  }
}
