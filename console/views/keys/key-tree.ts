import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import type { Entry, Level, LevelPage } from '../../data/keys/key-level.js'
import { shownName } from '../../data/keys/shown-name.js'
import type { KeyReader } from '../../member/key-reader.js'
import { CallFailure } from '../../member/member-client.js'
import type { Child } from '../../page/elements.js'
import { type Attributes, button, h, keyed, link, paragraph } from '../../page/elements.js'
import { liveKeys } from '../../page/live.js'
import { patch } from '../../page/patch.js'
import { TreeNavigation } from '../../page/tree-navigation.js'
import { emptyBox, failureBox, type ViewOptions } from '../../page/view.js'
import { ownPermissionsBox } from '../auth/own-permissions-box.js'
import { KeySummaries } from './key-summaries.js'

interface KeyTreeOptions extends ViewOptions {
  readonly reader: KeyReader
  readonly level: Level
  readonly revision: string | undefined
  readonly isSerializable: boolean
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

/** The top of the tree, or a folder that has been opened. */
interface ShownLevel {
  readonly level: Level
  readonly depth: number
  readonly region: HTMLElement
  readonly list: HTMLElement
  /** The first key of the first page; undefined = not chosen yet. */
  from?: ByteString | undefined
  pageCount: number
  /** By key or prefix. A refresh reuses them, so that they keep their focus and their summaries. */
  rows: Map<ByteString, Row>
}

interface Row {
  readonly item: HTMLElement
  modRevision?: string | undefined
  readonly folder?: Readonly<{ count: HTMLElement; inside: ShownLevel }>
}

const shownLevel = (level: Level, depth: number, region: HTMLElement): ShownLevel => {
  const list = h('ul', depth === 0 ? { role: 'tree', 'aria-label': 'Keys' } : { role: 'group' })
  return { level, depth, region, list, pageCount: 1, rows: new Map() }
}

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
    const top = shownLevel(options.level, 0, this.element)
    liveKeys({
      ...options,
      region: this.element,
      prefix: options.level.prefix,
      // Only the open folders are read, a page of each.
      scanMsMax: Number.POSITIVE_INFINITY,
      scan: () => this.#read(top).then(() => [...this.element.childNodes]),
      explain: (error) => this.#explain(error),
    })
  }

  /** Whether the key has a row. */
  has(key: ByteString): boolean {
    return this.#links.get(key)?.isConnected === true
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

  /** The pages of a level. If the selected key comes after the first page, they start at that key. */
  async #pages(shown: ShownLevel): Promise<LevelPage> {
    const { reader } = this.#options
    const { level } = shown
    let page = await reader.page(level, shown.from)
    const key = this.#selected ?? ''
    if (
      shown.from === undefined &&
      key.startsWith(level.prefix) &&
      page.next !== undefined &&
      key >= page.next
    ) {
      const later = await reader.page(level, key)
      if (later.entries.length > 0) [page, shown.from] = [later, key]
    }
    shown.from ??= level.prefix
    for (let count = 1; count < shown.pageCount && page.next !== undefined; count++) {
      const { entries, next } = await reader.page(level, page.next)
      page = { entries: [...page.entries, ...entries], next }
    }
    return page
  }

  /** Reads and shows a level, and the open folders in it. */
  async #read(shown: ShownLevel): Promise<void> {
    const { openFolders } = this.#options
    const { level, depth, region, list, rows: before } = shown
    const { entries, next } = await this.#pages(shown)
    const [first] = entries
    const isLone = entries.length === 1 && first?.kind === 'folder' && !before.has(first.prefix)
    if (isLone && depth < AUTO_EXPAND_DEPTH_MAX) openFolders.add(first.prefix)
    shown.rows = new Map(entries.map((entry) => this.#rowOf(entry, shown)))
    const isLater = shown.from !== level.prefix
    const pager = (text: string, change: Partial<ShownLevel>): HTMLElement => {
      const turn = async (): Promise<void> => {
        const at = change.from === undefined ? list.childElementCount - 1 : 0
        await this.#read(Object.assign(shown, change))
        list.children[at]?.querySelector<HTMLElement>('[data-row]')?.focus()
      }
      return keyed(
        text,
        h('li', { class: 'more', role: 'none' }, button(text, turn, rowAttributes(depth))),
      )
    }
    patch(list, [
      isLater && pager('Show from the first key', { from: level.prefix, pageCount: 1 }),
      ...[...shown.rows.values()].map(({ item }) => item),
      next !== undefined && pager('Show more', { pageCount: shown.pageCount + 1 }),
    ])
    const none = level.prefix === '' ? 'There are no keys yet.' : 'No keys have this prefix.'
    patch(region, [list.hasChildNodes() ? list : emptyBox(paragraph(none))])
    this.#navigation.ensureStop()
    const folders = [...shown.rows.values()].flatMap(({ folder }) => folder ?? [])
    const open = folders.filter(({ inside }) => openFolders.has(inside.level.prefix))
    await Promise.all([this.#showCounts(folders), ...open.map(({ inside }) => this.#read(inside))])
    this.#scrollToSelected()
  }

  #rowOf(entry: Entry, { rows, depth }: ShownLevel): [ByteString, Row] {
    if (entry.kind === 'folder')
      return [entry.prefix, rows.get(entry.prefix) ?? this.#folderRow(entry, depth)]
    const { key, modRevision } = entry
    const row = rows.get(key) ?? { item: keyed(key, this.#keyRow(entry, depth)), modRevision }
    if (row.modRevision !== modRevision) this.#summaries.refresh(row.item)
    row.modRevision = modRevision
    return [key, row]
  }

  async #explain(error: unknown): Promise<Child[] | undefined> {
    if (!(error instanceof CallFailure)) return undefined
    if (error.kind === 'denied') return [await ownPermissionsBox(this.#options.page.calls)]
    return error.kind === 'late' ? [failureBox(error), this.#localKeysLink()] : undefined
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

  #keyRow({ key, name }: Entry & { kind: 'key' }, depth: number): HTMLElement {
    const { level, linkParameters: kept } = this.#options
    const text = name === '' ? '(the prefix itself)' : shownName(name)
    const href = writeAddress('keys', { ...kept, prefix: level.prefix, key })
    const isSelected = key === this.#selected
    const anchor = link(text, href, {
      title: shownName(key),
      'aria-selected': String(isSelected),
      ...rowAttributes(depth),
    })
    this.#links.set(key, anchor)
    if (isSelected) this.#navigation.stopAt(anchor)
    return this.#summaries.item(key, anchor)
  }

  #folderRow({ prefix, name }: Entry & { kind: 'folder' }, depth: number): Row {
    const { level, linkParameters: kept, openFolders } = this.#options
    const region = h('div', { hidden: !openFolders.has(prefix) })
    const inside = shownLevel({ ...level, prefix }, depth + 1, region)
    const toggle = button(shownName(name), () => setOpen(region.hidden === true), {
      'aria-expanded': String(openFolders.has(prefix)),
      ...rowAttributes(depth),
    })
    const setOpen = (isOpen: boolean): void => {
      toggle.setAttribute('aria-expanded', String(isOpen))
      region.hidden = !isOpen
      if (isOpen) openFolders.add(prefix)
      else openFolders.delete(prefix)
      this.#navigation.ensureStop()
      if (!isOpen) return
      this.#read(inside).catch((error: unknown) =>
        patch(region, [failureBox(error, () => setOpen(true))]),
      )
    }
    toggle.addEventListener('keydown', (event) => {
      if (event.key !== 'Enter' || !event.shiftKey) return
      event.preventDefault()
      only.click()
    })
    const only = link('', writeAddress('keys', { ...kept, prefix }), {
      class: 'count',
      title: `Show only the keys with the prefix ${shownName(prefix)}`,
      // For mouse users only: Shift+Enter does the same, and the folder's row announces the count.
      tabindex: -1,
      'aria-hidden': 'true',
    })
    const item = h('li', { role: 'none' }, h('div', { class: 'folder' }, toggle, only), region)
    return { item: keyed(prefix, item), folder: { count: only, inside } }
  }

  /** Counts load after the names. The tree works without them. */
  async #showCounts(folders: readonly NonNullable<Row['folder']>[]): Promise<void> {
    const prefixes = folders.map(({ inside }) => inside.level.prefix)
    const counts = await this.#options.reader.counts(prefixes).catch(() => undefined)
    for (const { count: only, inside } of folders) {
      const count = counts?.get(inside.level.prefix)
      patch(only, [count === undefined ? 'only' : countText(count)])
      if (count !== undefined)
        only.previousElementSibling?.setAttribute('aria-description', countOf(count, 'key'))
    }
  }
}
