import { writeAddress } from '../../data/address.js'
import { fromText, toText } from '../../data/byte-string.js'
import { countText, durationText } from '../../data/format-numbers.js'
import { V2Keys, type V2Node } from '../../member/v2-keys.js'
import { button, fact, h, link, row, table, withColumnNames } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import type { Session } from '../../page/session.js'
import { emptyBox, fill, type View, type ViewOptions } from '../../page/view.js'
import { valueBox } from '../key-detail/value-box.js'
import { isEditable, partsOf, v2Dialogs } from './v2-dialogs.js'

/** Rows rendered per batch. */
const SHOWN_NODES = 1000
const PREVIEW_CHARACTERS = 200

type Dialogs = ReturnType<typeof v2Dialogs>

const address = (path: string): string => writeAddress('v2', { path: fromText(path) })

/** Outlives the view, so that the v2 user stays signed in. */
function createKeys({ calls }: Session): V2Keys {
  return new V2Keys({
    calls,
    signIn: (submit) =>
      showFormDialog({
        title: 'Sign in to the v2 API',
        text: [h('p', {}, 'The v2 API has separate users.')],
        fields: [
          { name: 'name', label: 'User' },
          { name: 'password', label: 'Password', type: 'password', isOptional: true },
        ],
        action: 'Sign in',
        submit: ({ name = '', password = '' }) => submit(name, password),
      }),
  })
}

/** Browses the keys of the v2 API, directory by directory. */
export function createV2View(options: ViewOptions): View {
  const { page, signal } = options
  const keys = page.session.own(createKeys)
  const region = h('section', { class: 'card' })
  const crumbs = h('nav', { class: 'crumbs', 'aria-label': 'Parent directories' })
  const dialogs = v2Dialogs({ page, keys, onDone: (path) => page.go(address(path)) })
  return {
    element: h('div', {}, h('h1', {}, 'v2 keys'), crumbs, region),
    show({ path: bytes = '' }) {
      const parts = partsOf(toText(bytes) ?? '')
      const above = parts
        .slice(0, -1)
        .map((part, at) => link(`${part}/`, address(parts.slice(0, at + 1).join('/'))))
      crumbs.replaceChildren(link('All keys', writeAddress('v2')), ...above)
      void fill({
        ...options,
        region,
        load: async () => {
          const node = await keys.read(parts.join('/'), signal)
          return node.dir === true ? folder(node, dialogs) : leaf(node, dialogs)
        },
      })
    },
  }
}

function folder(node: V2Node, dialogs: Dialogs): (HTMLElement | false)[] {
  const { key = '', nodes = [], ttl } = node
  const path = partsOf(key).join('/')
  const actions = [
    button('New key…', () => dialogs.createKey(path), { class: 'primary' }),
    button('New directory…', () => dialogs.createFolder(path)),
    path !== '' && button('TTL…', () => dialogs.setFolderTtl(node)),
    path !== '' && button('Delete…', () => dialogs.removeFolder(node), { class: 'danger' }),
    ttl !== undefined && h('span', { class: 'note' }, `Expires in ${durationText(ttl)}.`),
  ]
  return [
    key !== '' && h('h2', { class: 'key-name' }, `${key}/`),
    h('div', { class: 'bar' }, ...actions),
    nodes.length === 0 ? emptyBox('There are no keys here.') : nodeTable(nodes),
  ]
}

/** Renders the nodes in batches: the API returns all at once, but rendering them all is slow. */
function nodeTable(nodes: readonly V2Node[]): HTMLElement {
  const columns = ['Key', 'Value', 'TTL', 'Modified index']
  const rowsFrom = (from: number): HTMLElement[] =>
    nodes.slice(from, from + SHOWN_NODES).map(nodeRow)
  const keys = table('Keys', columns, rowsFrom(0))
  const restText = (shown: number): string => `Show more (${countText(nodes.length - shown)})`
  let shown = SHOWN_NODES
  const more = button(restText(shown), () => {
    keys
      .querySelector('tbody')
      ?.append(...rowsFrom(shown).map((tr) => withColumnNames(tr, columns)))
    shown += SHOWN_NODES
    more.textContent = restText(shown)
    more.hidden = shown >= nodes.length
  })
  more.hidden = shown >= nodes.length
  return h('div', {}, keys, more)
}

/** Truncates a long value and states its full length. */
const previewOf = (value: string): string =>
  value.length > PREVIEW_CHARACTERS
    ? `${value.slice(0, PREVIEW_CHARACTERS)}… (${countText(value.length)} characters in total)`
    : value

function nodeRow({ key = '', dir, value = '', ttl, modifiedIndex = 0 }: V2Node): HTMLElement {
  const name = partsOf(key).at(-1) ?? key
  return row(
    link(dir === true ? `${name}/` : name, address(key), { class: 'code' }),
    dir !== true && h('span', { class: 'code preview' }, previewOf(value)),
    ttl === undefined ? '' : durationText(ttl),
    countText(modifiedIndex),
  )
}

function leaf(node: V2Node, dialogs: Dialogs): HTMLElement[] {
  const { key = '', value = '', ttl, modifiedIndex = 0, createdIndex = 0 } = node
  const canEdit = isEditable(node)
  return [
    h('h2', { class: 'key-name' }, key),
    h(
      'div',
      { class: 'bar' },
      button('Edit…', () => dialogs.edit(node), { disabled: !canEdit }),
      button('Delete…', () => dialogs.remove(node), { class: 'danger' }),
      !canEdit && h('span', { class: 'note' }, 'The v2 API cannot show all of its bytes.'),
    ),
    h(
      'dl',
      { class: 'facts' },
      fact('Modified index', countText(modifiedIndex)),
      fact('Created index', countText(createdIndex)),
      fact('TTL', ttl === undefined ? 'none' : durationText(ttl)),
    ),
    valueBox(fromText(key), fromText(value)),
  ]
}
