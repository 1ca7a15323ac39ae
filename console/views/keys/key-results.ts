import {
  type ByteString,
  fromText,
  keyAfter,
  prefixEnd,
} from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import type { StoredEntry } from '../../../src/key-restore/key-store.js'
import { scan } from '../../../src/key-restore/scan.js'
import { excerptAt, type FoundKey, matcher, sortedKeys } from '../../data/keys/key-match.js'
import { shownName } from '../../data/keys/shown-name.js'
import { readKubernetes } from '../../data/kubernetes/kubernetes-object.js'
import { gatewayReader } from '../../member/gateway-store.js'
import { KeyReader } from '../../member/key-reader.js'
import { RepeatingCalls } from '../../member/lost-response.js'
import type { Child } from '../../page/elements.js'
import { button, h, keyed, link } from '../../page/elements.js'
import { liveKeys } from '../../page/live.js'
import { patch } from '../../page/patch.js'
import { TreeNavigation } from '../../page/tree-navigation.js'
import { failureBox, type ViewOptions } from '../../page/view.js'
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

/** One pass over the keys. */
interface Pass {
  readonly found: FoundKey[]
  scanned: number
  /** Where the search continues; undefined = it is complete. */
  next: ByteString | undefined
}

/** The list of search results. */
export class KeyResults {
  readonly element: HTMLElement
  readonly #options: KeyResultsOptions
  readonly #state = h('p', { class: 'note', role: 'status' }, 'Searching…')
  readonly #list = h('ul', { role: 'tree', 'aria-label': 'Keys found' })
  readonly #navigation = new TreeNavigation(this.#list)
  readonly #summaries: KeySummaries
  /** The rows that are shown. A redraw reuses the unchanged ones, so that their values are read once. */
  #items = new Map<ByteString, HTMLElement>()
  #selected: ByteString | undefined
  /** The number of keys to scan, which "Continue the search" raises. */
  #scannedMax = SCANNED_MAX
  #isFirstPass = true

  constructor(options: KeyResultsOptions) {
    this.#options = options
    const reader = new KeyReader({ ...options, calls: options.page.calls })
    this.#summaries = new KeySummaries(reader, options.signal)
    this.element = h('div', { class: 'tree' }, this.#state, this.#list)
    const search = async (): Promise<Child[]> => {
      await this.#search({ found: [], scanned: 0, next: options.prefix }, this.#isFirstPass)
      this.#isFirstPass = false
      return [this.#state, this.#list]
    }
    liveKeys({ ...options, region: this.element, scan: search })
  }

  select(key: ByteString | undefined): void {
    this.#selected = key
    for (const row of this.#list.querySelectorAll('a')) this.#mark(row)
  }

  #mark(row: HTMLAnchorElement): void {
    const isSelected = this.#selected !== undefined && row.title === shownName(this.#selected)
    row.setAttribute('aria-selected', String(isSelected))
  }

  /** A pass that only refreshes the list draws it when it is complete. */
  async #search(pass: Pass, showsProgress: boolean): Promise<void> {
    const { page, signal, prefix, revision, search, isSerializable } = this.#options
    const find = matcher(search.text)
    const range = { key: pass.next ?? prefix, end: prefixEnd(prefix) }
    const past = revision === undefined ? undefined : Number(revision)
    const options = {
      signal,
      revision: past,
      isKeysOnly: search.searched === 'names',
      isSerializable,
    }
    let drawnMs = 0
    for await (const { entries, remaining } of scan(
      gatewayReader(new RepeatingCalls(page.calls)),
      range,
      options,
    )) {
      for (const entry of entries) this.#addIfMatching(pass, entry, find)
      pass.scanned += entries.length
      pass.next = remaining > entries.length ? keyAfter(entries.at(-1)?.key ?? '') : undefined
      if (pass.scanned >= this.#scannedMax) break
      if (!showsProgress || performance.now() - drawnMs < DRAWN_EVERY_MS) continue
      drawnMs = performance.now()
      this.#draw(pass, 'Searching…')
    }
    const resume = (): Promise<void> => {
      this.#scannedMax = pass.scanned + SCANNED_MAX
      return this.#search(pass, true).catch((error: unknown) => {
        this.#draw(pass, failureBox(error, resume))
      })
    }
    this.#draw(pass, pass.next !== undefined && button('Continue the search', resume))
  }

  #addIfMatching({ found }: Pass, entry: StoredEntry, find: (bytes: ByteString) => number): void {
    const { key, value, createRevision, modRevision, version } = entry
    const isNamed = find(key) >= 0
    const at = isNamed ? -1 : find(value)
    if (!isNamed && at < 0) return
    const excerpt = at >= 0 && { excerpt: this.#excerpt(value, at) }
    found.push({ key, createRevision, modRevision, version, ...excerpt })
  }

  /**
   * A match in a Kubernetes object is surrounded by binary data, so show the object's name instead.
   */
  #excerpt(value: ByteString, at: number): string {
    const object = readKubernetes(value)
    if (object !== undefined) return `${object.kind} ${object.name}`
    return excerptAt(value, at, fromText(this.#options.search.text).length)
  }

  #draw(pass: Pass, after: Child): void {
    const { search, addressOf } = this.#options
    const shown = sortedKeys(pass.found, search.order).slice(0, SHOWN_MAX)
    const idOf = ({ key, modRevision }: FoundKey): string => `${modRevision} ${key}`
    const itemOf = (found: FoundKey): HTMLElement => {
      const row = link(shownName(found.key), addressOf(found.key), {
        title: shownName(found.key),
        'data-row': true,
        role: 'treeitem',
        tabindex: -1,
      })
      const note = this.#noteOf(found)
      const classes = found.excerpt === undefined ? 'excerpt' : 'excerpt preview'
      if (note !== '') row.append(h('span', { class: classes }, note))
      this.#mark(row)
      return keyed(idOf(found), this.#summaries.item(found.key, row))
    }
    this.#items = new Map(
      shown.map((found) => [idOf(found), this.#items.get(idOf(found)) ?? itemOf(found)]),
    )
    const rows = [...this.#items.values()]
    const hadFocus = this.#list.contains(document.activeElement)
    const focusedTitle = document.activeElement?.getAttribute('title')
    patch(this.#list, rows)
    this.#navigation.ensureStop()
    if (hadFocus && !this.#list.contains(document.activeElement))
      rows
        .find((row) => row.querySelector('a')?.title === focusedTitle)
        ?.querySelector('a')
        ?.focus()
    const part = shown.length < pass.found.length ? ` Showing the first ${SHOWN_MAX}.` : ''
    const counts = `${countText(pass.found.length)} of ${countOf(pass.scanned, 'key')} found.`
    patch(this.#state, [`${counts}${part} `, after])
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
