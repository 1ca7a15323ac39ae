import { type ByteString, fromText, toText } from '../../../src/base/bytes/byte-string.js'
import { nameOfKey } from '../../../src/base/format/key-name.js'
import { writeAddress } from '../../data/address.js'
import { ORDERS, SEARCH_SCOPES } from '../../data/keys/key-match.js'
import type { KeyScope } from '../../data/keys/key-scope.js'
import { jobsOf } from '../../jobs/job-list.js'
import { KeyReader } from '../../member/key-reader.js'
import { button, h, link } from '../../page/elements.js'
import type { Parameters, View, ViewOptions } from '../../page/view.js'
import { KeyDetail } from '../key-detail/key-detail.js'
import { bookmarksBox } from './bookmarks-box.js'
import { restoreKeys } from './bulk/restore-keys.js'
import { createKey } from './key-dialogs.js'
import {
  addressOfLocation,
  NO_SEPARATOR,
  revisionOfTime,
  SEPARATOR,
  type TimedRevision,
} from './key-location.js'
import { KeyResults } from './key-results.js'
import { type KeyLocation, type KeySearch, locationForm, searchForm } from './key-search.js'
import { KeyTree } from './key-tree.js'
import { prefixActions, type ShownList } from './prefix-actions.js'

const SUGGESTIONS = 20

/** The search in the URL parameters; undefined = show the keys as a tree. */
function searchIn({ find, in: scope, sort }: Parameters): KeySearch | undefined {
  if (find === undefined && sort === undefined) return undefined
  return {
    text: toText(find ?? '') ?? '',
    searched: SEARCH_SCOPES.find((one) => one === scope) ?? 'names',
    order: ORDERS.find((one) => one === sort) ?? 'name',
  }
}

/** The key tree, next to the details of the selected key. */
export function createKeysView(options: ViewOptions): View {
  const { page, signal } = options
  let shown: Parameters = {}
  let tree: KeyTree | KeyResults | undefined
  let searching = new AbortController()
  signal.addEventListener('abort', () => searching.abort())
  /** Aborts at each navigation within the view. */
  let openKey = new AbortController()
  /** The parameters for which the tree was built. */
  let treeOf = ''
  let isReloading = false
  let openFolders = new Set<ByteString>()
  /** The revision to which the last typed time resolved. */
  let timed: TimedRevision | undefined
  const timeNote = h('div', { role: 'status' })
  const left = h('div')
  const detail = h('div', { class: 'detail' })

  const reader = (): KeyReader =>
    new KeyReader({
      calls: page.calls,
      signal,
      revision: shown.rev,
      isSerializable: shown.own !== undefined,
    })
  const separator = (): ByteString => {
    const { by = SEPARATOR } = shown
    return by === NO_SEPARATOR ? '' : by
  }
  const showTree = (): void => {
    const { prefix = '', by, rev, key, own } = shown
    const level = { prefix, separator: separator() }
    const search = searchIn(shown)
    searching.abort()
    searching = new AbortController()
    tree =
      search === undefined
        ? new KeyTree({
            page,
            signal: searching.signal,
            reader: reader(),
            level,
            linkParameters: { by, rev, own },
            openFolders,
          })
        : new KeyResults({
            page,
            signal: searching.signal,
            search,
            prefix,
            revision: rev,
            isSerializable: own !== undefined,
            addressOf: (found) => writeAddress('keys', { ...shown, key: found }),
          })
    tree.select(key)
    left.replaceChildren(...staleNotice(), ...crumbs(), tree.element)
  }
  /**
   * Without a quorum, a member can still serve its local keys, and an operator may need them most
   * then.
   */
  const staleNotice = (): HTMLElement[] => {
    if (shown.own === undefined) return []
    const address = writeAddress('keys', { ...shown, own: undefined })
    const text = 'These keys are read from this member only, and may be stale. '
    return [h('p', { class: 'state weak' }, text, link('Read from the cluster', address))]
  }
  /** Breadcrumbs, shown when a prefix is selected. */
  const crumbs = (): HTMLElement[] => {
    const { prefix = '', by, rev, own } = shown
    if (prefix === '') return []
    const folders = foldersAbove(prefix, separator())
    const links = folders.map((folder, at) =>
      link(
        nameOfKey(folder.slice(folders[at - 1]?.length ?? 0)),
        writeAddress('keys', { prefix: folder, by, rev, own }),
      ),
    )
    const all = link('All keys', writeAddress('keys', { by, rev, own }))
    return [h('nav', { class: 'crumbs', 'aria-label': 'Parent prefixes' }, all, ...links)]
  }
  /** Expands the folders that contain a key, so that it is visible in the tree. */
  const reveal = (key: ByteString): boolean => {
    const { prefix = '' } = shown
    const closed = foldersAbove(key, separator()).filter(
      (folder) => folder.length > prefix.length && !openFolders.has(folder),
    )
    for (const folder of closed) openFolders.add(folder)
    return closed.length > 0
  }
  const showKey = (): void => {
    const { key, rev } = shown
    openKey.abort()
    openKey = new AbortController()
    element.classList.toggle('has-key', key !== undefined)
    tree?.select(key)
    if (key === undefined) {
      detail.replaceChildren(h('p', { class: 'state' }, 'Select a key to see its value.'))
      return
    }
    page.session.bookmarks.visit(key)
    bookmarks.refresh()
    const onCopy = (value: ByteString): void => void create({ key, value })
    detail.replaceChildren(
      link('← Back to the keys', writeAddress('keys', { ...shown, key: undefined }), {
        class: 'back',
      }),
      new KeyDetail({
        page,
        signal: AbortSignal.any([signal, openKey.signal]),
        reader: reader(),
        key,
        revision: rev,
        onTreeChanged: showTree,
        onValueChanged: () => tree?.refresh(key),
        onPin: bookmarks.refresh,
        onRestore: () => restore({ key }),
        onCopy,
      }).element,
    )
  }
  const create = async (from: Parameters & { readonly key: ByteString }): Promise<void> => {
    const key = await createKey(options, from)
    if (key === undefined || signal.aborted) return
    reveal(key)
    showTree()
    page.go(writeAddress('keys', { ...shown, rev: undefined, key }))
  }
  const exactness = (): string | undefined =>
    timed?.revision === shown.rev ? timed?.exactness : undefined
  const shownList = (): ShownList => {
    const search = searchIn(shown)
    return {
      scope: { prefix: shown.prefix ?? '', search: search?.text ? search : undefined },
      revision: shown.rev,
      isSerializable: shown.own !== undefined,
      signal: AbortSignal.any([signal, openKey.signal]),
    }
  }
  const restore = async (scope: KeyScope): Promise<void> => {
    const past = { scope, revision: shown.rev ?? '', exactness: exactness(), isUndo: false }
    if (await restoreKeys({ page, signal: shownList().signal }, past)) {
      page.go(writeAddress('keys', { ...shown, rev: undefined }))
    }
  }
  /** Reads the list again, even if the address names the list that is shown. */
  const reloadAt = (address: string): void => {
    isReloading = true
    page.go(address)
  }
  const goTo = async (wanted: KeyLocation): Promise<void> => {
    timed = await revisionOfTime(options, wanted.rev)
    const rev = timed?.revision ?? wanted.rev
    const address = await addressOfLocation(options, { ...wanted, rev }, shown.own)
    if (!signal.aborted) reloadAt(address)
  }
  const locationBar = locationForm({
    onShow: (wanted) => void goTo(wanted),
    suggest: async (typed) => {
      const { entries } = await reader().page({ prefix: typed, separator: separator() })
      return entries
        .slice(0, SUGGESTIONS)
        .map((entry) => (entry.kind === 'key' ? entry.key : entry.prefix))
    },
  })
  const search = searchForm(({ text, searched, order }) => {
    const { prefix, by, rev, own } = shown
    const sort = order === 'name' ? undefined : order
    const within = searched === 'names' ? undefined : searched
    reloadAt(writeAddress('keys', { prefix, by, rev, own, find: fromText(text), in: within, sort }))
  })
  const bookmarks = bookmarksBox(page.session)
  const newKey = button('New key…', () => create({ key: shown.prefix ?? '' }), {
    class: 'primary',
    'aria-keyshortcuts': 'n',
  })
  const actions = prefixActions({ ...options, shown: shownList, onRestore: restore })
  jobsOf(page).onKeysWritten(showTree, signal)
  const element = h(
    'div',
    { class: 'keys' },
    h('h1', { class: 'unseen' }, 'Keys'),
    locationBar.form,
    search.form,
    h('div', { class: 'bar' }, newKey, ...actions.buttons),
    timeNote,
    h(
      'div',
      { class: 'panes' },
      h('section', { class: 'list', 'aria-label': 'Keys' }, bookmarks.element, left),
      detail,
    ),
  )
  return {
    element,
    show(parameters) {
      // Navigating to the same parameters again means refresh.
      const isAgain = isReloading || JSON.stringify(parameters) === JSON.stringify(shown)
      isReloading = false
      shown = parameters
      const { prefix = '', rev = '', key, own } = shown
      const wantedSearch = searchIn(parameters)
      locationBar.fill({ prefix, separator: separator(), rev })
      search.fill(wantedSearch ?? { text: '', searched: 'names', order: 'name' })
      const note = exactness()
      timeNote.replaceChildren(note === undefined ? '' : h('p', { class: 'state weak' }, note))
      newKey.disabled = rev !== ''
      const wanted = JSON.stringify([prefix, separator(), rev, own, wantedSearch])
      const isNew = wanted !== treeOf
      if (isNew) {
        openFolders = new Set()
        actions.refresh()
      }
      treeOf = wanted
      const isRevealed = wantedSearch === undefined && key !== undefined && reveal(key)
      const isUnlisted = key !== undefined && tree instanceof KeyTree && !tree.has(key)
      if (isNew || isRevealed || isUnlisted || isAgain) showTree()
      showKey()
    },
  }
}

/** All prefixes of the key that end with the separator, shortest first. */
function foldersAbove(key: ByteString, separator: ByteString): ByteString[] {
  if (separator === '') return []
  const parts = key.split(separator).slice(0, -1)
  return parts.map((_, at) => `${parts.slice(0, at + 1).join(separator)}${separator}`)
}
