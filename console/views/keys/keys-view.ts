import { type ByteString, toText } from '../../../src/base/bytes/byte-string.js'
import { writeAddress } from '../../data/address.js'
import { ORDERS, SEARCH_SCOPES } from '../../data/keys/key-match.js'
import type { KeyScope } from '../../data/keys/key-scope.js'
import { shownName } from '../../data/keys/shown-name.js'
import { KeyReader } from '../../member/key-reader.js'
import { bar, button, h, link, warning } from '../../page/elements.js'
import type { Parameters, View, ViewOptions } from '../../page/view.js'
import { signalSequence } from '../../page/view.js'
import { KeyDetail } from '../key-detail/key-detail.js'
import { bookmarksBox } from './bookmarks-box.js'
import { restoreKeys } from './bulk/restore-keys.js'
import { createKey } from './key-dialogs.js'
import {
  NO_SEPARATOR,
  parametersOf,
  revisionOfTime,
  SEPARATOR,
  type TimedRevision,
} from './key-location.js'
import { KeyResults } from './key-results.js'
import { type KeySearch, locationForm, searchForm } from './key-search.js'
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
  const [nextListSignal, nextKeySignal] = [signalSequence(signal), signalSequence(signal)]
  /** Aborts at each navigation within the view. */
  let keySignal = signal
  /** The parameters for which the tree was built. */
  let treeOf = ''
  /** The content of both forms when the list was shown. */
  let shownFields = ''
  let openFolders = new Set<ByteString>()
  /** The revision to which the last typed time resolved. */
  let timed: TimedRevision | undefined
  const timeNote = h('div', { role: 'status' })
  const left = h('div')
  const detail = h('div', { class: 'detail' })

  const reader = (revision: string | undefined): KeyReader =>
    new KeyReader({ calls: page.calls, signal, revision, isSerializable: shown.own !== undefined })
  const separator = (): ByteString => {
    const { by = SEPARATOR } = shown
    return by === NO_SEPARATOR ? '' : by
  }
  const showTree = (): void => {
    const { prefix = '', by, rev, key, own } = shown
    const level = { prefix, separator: separator() }
    const search = searchIn(shown)
    const list = {
      page,
      signal: nextListSignal(),
      revision: rev,
      isSerializable: own !== undefined,
    }
    const addressOf = (found: ByteString): string => writeAddress('keys', { ...shown, key: found })
    const linkParameters = { by, rev, own }
    tree =
      search === undefined
        ? new KeyTree({ ...list, reader: reader(rev), level, linkParameters, openFolders })
        : new KeyResults({ ...list, search, prefix, addressOf })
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
    return [warning(text, link('Read from the cluster', address))]
  }
  /** Breadcrumbs, shown when a prefix is selected. */
  const crumbs = (): HTMLElement[] => {
    const { prefix = '', by, rev, own } = shown
    if (prefix === '') return []
    const folders = foldersAbove(prefix, separator())
    const links = folders.map((folder, at) =>
      link(
        shownName(folder.slice(folders[at - 1]?.length ?? 0)),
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
    keySignal = nextKeySignal()
    element.classList.toggle('has-key', key !== undefined)
    tree?.select(key)
    if (key === undefined) {
      detail.replaceChildren(h('p', { class: 'state' }, 'Select a key to see its value.'))
      return
    }
    page.session.bookmarks.visit(key)
    bookmarks.refresh()
    const onCopy = (value: ByteString): Promise<void> => create({ key, value })
    detail.replaceChildren(
      link('← Back to the keys', writeAddress('keys', { ...shown, key: undefined }), {
        class: 'back',
      }),
      new KeyDetail({
        page,
        signal: keySignal,
        reader: reader(shown.rev),
        key,
        revision: rev,
        onPin: bookmarks.refresh,
        onRestore: () => restore({ key }),
        onCopy,
      }).element,
    )
  }
  const create = async (from: Parameters & { readonly key: ByteString }): Promise<void> => {
    const key = await createKey(options, from)
    if (key === undefined || signal.aborted) return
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
      signal: keySignal,
    }
  }
  const restore = async (scope: KeyScope): Promise<void> => {
    const past = { scope, revision: shown.rev ?? '', exactness: exactness() }
    if (await restoreKeys({ page, signal: keySignal }, past)) {
      page.go(writeAddress('keys', { ...shown, rev: undefined }))
    }
  }
  const typedFields = (): string => JSON.stringify([locationBar.read(), search.read()])
  /** Shows what the forms say. With `opensKey`, a key that has the typed name is opened too. */
  const showTyped = async (wanted: KeySearch | undefined, opensKey = false): Promise<void> => {
    const typed = locationBar.read()
    timed = await revisionOfTime(options, typed.rev)
    const parameters = parametersOf({ ...typed, rev: timed?.revision ?? typed.rev }, wanted)
    const { prefix, rev } = parameters
    const lookup = opensKey && prefix !== '' ? reader(rev).modRevisionOf(prefix) : undefined
    // Errors are ignored here, because the list reports them.
    const found = await lookup?.catch(() => undefined)
    if (signal.aborted) return
    const before = tree
    page.go(writeAddress('keys', { ...parameters, own: shown.own, key: found && prefix }))
    if (tree === before) showTree()
  }
  const locationBar = locationForm({
    onShow: () => void showTyped(undefined, true),
    suggest: async (typed) => {
      const { entries } = await reader(shown.rev).page({ prefix: typed, separator: separator() })
      return entries
        .slice(0, SUGGESTIONS)
        .map((entry) => (entry.kind === 'key' ? entry.key : entry.prefix))
    },
  })
  const search = searchForm(() => void showTyped(search.read()))
  const forms = h('div', {}, locationBar.form, search.form)
  // The actions apply to the list, so it must match the forms before the user can reach an action.
  forms.addEventListener('focusout', ({ relatedTarget }) => {
    const isInside = forms.contains((relatedTarget as Node | null) ?? document.activeElement)
    if (!isInside && typedFields() !== shownFields) void showTyped(search.read())
  })
  const bookmarks = bookmarksBox(page.session)
  const newKey = button('New key…', () => create({ key: shown.prefix ?? '' }), {
    class: 'primary',
    'aria-keyshortcuts': 'n',
  })
  const actions = prefixActions({ ...options, shown: shownList, onRestore: restore })
  const element = h(
    'div',
    { class: 'keys' },
    h('h1', { class: 'unseen' }, 'Keys'),
    forms,
    bar(newKey, ...actions.buttons),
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
      // The API takes revision 0 for "now", which would show the current keys as past ones.
      if (/^0+$/.test(parameters.rev ?? '')) {
        page.go(writeAddress('keys', { ...parameters, rev: undefined }), false)
        page.notify('There is no revision 0: the first one is 1. These are the current keys.')
        return
      }
      shown = parameters
      const { prefix = '', rev = '', key, own } = shown
      const wantedSearch = searchIn(parameters)
      locationBar.fill({ prefix, separator: separator(), rev })
      search.fill(wantedSearch ?? { text: '', searched: 'names', order: 'name' })
      shownFields = typedFields()
      const note = exactness()
      timeNote.replaceChildren(note === undefined ? '' : warning(note))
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
      if (isNew || isRevealed || isUnlisted) showTree()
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
