import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { nameOfKey } from '../../../src/base/format/key-name.js'
import { writeAddress } from '../../data/address.js'
import type { Entry, Level, LevelPage } from '../../data/keys/key-level.js'
import type { KeyReader } from '../../member/key-reader.js'
import { CallFailure } from '../../member/member-client.js'
import { type Attributes, button, h, link } from '../../page/elements.js'
import { TreeNavigation } from '../../page/tree-navigation.js'
import { emptyBox, failureBox, fill, isAborted, type ViewOptions } from '../../page/view.js'
import { ownPermissionsBox } from '../auth/own-permissions-box.js'
import { KeySummaries } from './key-summaries.js'

interface KeyTreeOptions extends ViewOptions {
  readonly reader: KeyReader
  readonly level: Level
  /** The URL parameters that links preserve. */
  readonly linkParameters: Readonly<Record<string, ByteString | undefined>>
  /** Folders that are open from the beginning, and those that the user opens. */
  readonly openFolders: Set<ByteString>
}

/** A folder that is the only entry of its level expands automatically, down to this depth. */
const AUTO_EXPAND_DEPTH_MAX = 12

const rowAttributes = (depth: number): Attributes => ({
  'data-row': true,
  role: 'treeitem',
  'aria-level': depth + 1,
  tabindex: -1,
})

/** Keys as a tree that loads each folder when it is opened, page by page. */
export class KeyTree {
  readonly element = h('div', { class: 'tree' })
  readonly #options: KeyTreeOptions
  readonly #links = new Map<ByteString, HTMLAnchorElement>()
  readonly #navigation = new TreeNavigation(this.element)
  readonly #summaries: KeySummaries
  #selected: ByteString | undefined
  #isScrollPending = false

  constructor(options: KeyTreeOptions) {
    this.#options = options
    this.#summaries = new KeySummaries(options.reader, options.signal)
    this.#fillLevel(this.element, options.level, 0)
  }

  /** Whether the key has a row. */
  has(key: ByteString): boolean {
    return this.#links.has(key)
  }

  /** Highlights the key whose details are shown, and scrolls to it. */
  select(key: ByteString | undefined): void {
    this.#links.get(this.#selected ?? '')?.setAttribute('aria-selected', 'false')
    this.#selected = key
    const anchor = key === undefined ? undefined : this.#links.get(key)
    anchor?.setAttribute('aria-selected', 'true')
    if (anchor !== undefined) this.#navigation.stopAt(anchor)
    this.#isScrollPending = key !== undefined
    this.#scrollToSelected()
  }

  /** Scrolls only the list, because the details of the key are at the top of the page. */
  #scrollToSelected(): void {
    const anchor = this.#links.get(this.#selected ?? '')
    const pane = anchor?.closest('.list')
    if (!this.#isScrollPending || anchor === undefined || !pane) return
    this.#isScrollPending = false
    const [row, visible] = [anchor.getBoundingClientRect(), pane.getBoundingClientRect()]
    if (row.top >= visible.top && row.bottom <= visible.bottom) return
    pane.scrollTop += row.top - visible.top - visible.height / 3
  }

  /** Reads the summary of a key again. */
  refresh(key: ByteString): void {
    const item = this.#links.get(key)?.parentElement
    if (item) this.#summaries.refresh(item)
  }

  /** The first page of a level or, if the selected key comes after it, the page of that key. */
  async #firstPage(level: Level, isFromStart: boolean): Promise<LevelPage & { isLater?: true }> {
    const { reader } = this.#options
    const first = await reader.page(level)
    const key = this.#selected
    if (isFromStart || key === undefined || !key.startsWith(level.prefix)) return first
    if (first.next === undefined || key < first.next) return first
    const later = await reader.page(level, key)
    return later.entries.length === 0 ? first : { ...later, isLater: true }
  }

  #fillLevel(region: HTMLElement, level: Level, depth: number, isFromStart = false): void {
    const load = async (): Promise<HTMLElement[]> => {
      const page = await this.#firstPage(level, isFromStart).catch((error: unknown) => {
        const isExplained = error instanceof CallFailure && /^(?:denied|late)$/.test(error.kind)
        if (depth > 0 || !isExplained) throw error
        return error
      })
      if (page instanceof CallFailure) {
        if (page.kind === 'denied') return [await ownPermissionsBox(this.#options.page.calls)]
        return [
          failureBox(page, () => this.#fillLevel(region, level, depth)),
          this.#localKeysLink(),
        ]
      }
      if (page.entries.length === 0) {
        const isAll = level.prefix === ''
        return [
          emptyBox(h('p', {}, isAll ? 'There are no keys yet.' : 'No keys have this prefix.')),
        ]
      }
      const list = h('ul', depth === 0 ? { role: 'tree', 'aria-label': 'Keys' } : { role: 'group' })
      const [first] = page.entries
      if (page.entries.length === 1 && first?.kind === 'folder' && depth < AUTO_EXPAND_DEPTH_MAX) {
        this.#options.openFolders.add(first.prefix)
      }
      if (page.isLater) {
        const restart = (): void => this.#fillLevel(region, level, depth, true)
        const earlier = button('Show from the first key', restart, rowAttributes(depth))
        list.append(h('li', { class: 'more', role: 'none' }, earlier))
      }
      this.#append(list, { level, depth, ...page })
      return [list]
    }
    void fill({ ...this.#options, region, load }).then(() => {
      this.#navigation.ensureStop()
      this.#scrollToSelected()
    })
  }

  #localKeysLink(): HTMLElement {
    const { level, linkParameters: kept } = this.#options
    const address = writeAddress('keys', {
      ...kept,
      prefix: level.prefix,
      key: this.#selected,
      own: '1',
    })
    return link('Read from this member only', address, { class: 'button' })
  }

  #append(
    list: HTMLElement,
    page: Readonly<{
      level: Level
      depth: number
      entries: readonly Entry[]
      next: ByteString | undefined
    }>,
  ): void {
    const { level, depth, entries, next } = page
    const counts = new Map<ByteString, HTMLElement>()
    for (const entry of entries) {
      list.append(
        entry.kind === 'key' ? this.#keyRow(entry, depth) : this.#folderRow(entry, depth, counts),
      )
    }
    void this.#showCounts(counts)
    if (next === undefined) return
    const more = h('li', { class: 'more', role: 'none' })
    const load = (): void => {
      more.replaceChildren('Loading…')
      this.#options.reader.page(level, next).then(
        (rest) => {
          more.remove()
          const before = list.lastElementChild
          this.#append(list, { level, depth, ...rest })
          before?.nextElementSibling?.querySelector<HTMLElement>('[data-row]')?.focus()
        },
        (error: unknown) => {
          if (!isAborted(error)) more.replaceChildren(failureBox(error, load))
        },
      )
    }
    more.append(button('Show more', load, rowAttributes(depth)))
    list.append(more)
  }

  #keyRow({ key, name }: Entry & { kind: 'key' }, depth: number): HTMLElement {
    const { level, linkParameters: kept } = this.#options
    const text = name === '' ? '(the prefix itself)' : nameOfKey(name)
    const href = writeAddress('keys', { ...kept, prefix: level.prefix, key })
    const isSelected = key === this.#selected
    const anchor = link(text, href, {
      title: nameOfKey(key),
      'aria-selected': String(isSelected),
      ...rowAttributes(depth),
    })
    this.#links.set(key, anchor)
    if (isSelected) this.#navigation.stopAt(anchor)
    return this.#summaries.item(key, anchor)
  }

  #folderRow(
    { prefix, name }: Entry & { kind: 'folder' },
    depth: number,
    counts: Map<ByteString, HTMLElement>,
  ): HTMLElement {
    const { level, linkParameters: kept, openFolders } = this.#options
    const inside = h('div', { hidden: true })
    const toggle = button(nameOfKey(name), () => setOpen(inside.hidden === true), {
      'aria-expanded': 'false',
      ...rowAttributes(depth),
    })
    const setOpen = (isOpen: boolean): void => {
      toggle.setAttribute('aria-expanded', String(isOpen))
      inside.hidden = !isOpen
      if (isOpen) openFolders.add(prefix)
      else openFolders.delete(prefix)
      this.#navigation.ensureStop()
      if (isOpen && inside.childElementCount === 0) {
        this.#fillLevel(inside, { ...level, prefix }, depth + 1)
      }
    }
    toggle.addEventListener('keydown', (event) => {
      if (event.key !== 'Enter' || !event.shiftKey) return
      event.preventDefault()
      only.click()
    })
    const only = link('', writeAddress('keys', { ...kept, prefix }), {
      class: 'count',
      title: `Show only the keys with the prefix ${nameOfKey(prefix)}`,
      // For mouse users only: Shift+Enter does the same, and the folder's row announces the count.
      tabindex: -1,
      'aria-hidden': 'true',
    })
    counts.set(prefix, only)
    if (openFolders.has(prefix)) setOpen(true)
    return h('li', { role: 'none' }, h('div', { class: 'folder' }, toggle, only), inside)
  }

  /** Counts load after the names. The tree works without them. */
  async #showCounts(counts: ReadonlyMap<ByteString, HTMLElement>): Promise<void> {
    try {
      for (const [prefix, count] of await this.#options.reader.counts([...counts.keys()])) {
        const only = counts.get(prefix)
        only?.replaceChildren(countText(count))
        only?.previousElementSibling?.setAttribute('aria-description', countOf(count, 'key'))
      }
    } catch {
      for (const element of counts.values()) element.replaceChildren('only')
    }
  }
}
