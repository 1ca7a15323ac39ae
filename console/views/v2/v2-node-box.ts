import { fromText } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import { durationText } from '../../data/format-numbers.js'
import type { V2Node } from '../../member/v2-keys.js'
import {
  bar,
  button,
  type Child,
  fact,
  h,
  keyed,
  link,
  present,
  row,
  table,
} from '../../page/elements.js'
import { patch } from '../../page/patch.js'
import { emptyBox } from '../../page/view.js'
import { valueBox } from '../key-detail/value-box.js'
import { isEditable, partsOf, previewOf, type v2Dialogs } from './v2-dialogs.js'

/** Rows rendered per batch: the API returns all nodes at once, but rendering them all is slow. */
const SHOWN_NODES = 1000

type Dialogs = ReturnType<typeof v2Dialogs>

export const addressOfPath = (path: string): string => writeAddress('v2', { path: fromText(path) })

/** Shows one v2 key or directory. An update keeps the focus and the chosen format of the value. */
export class V2NodeBox {
  readonly #main = h('div')
  readonly #value = h('div')
  readonly element = h('div', {}, this.#main, this.#value)
  readonly #dialogs: Dialogs
  #node: V2Node | undefined
  #shownCount = SHOWN_NODES

  constructor(dialogs: Dialogs) {
    this.#dialogs = dialogs
  }

  /** Undefined = the node does not exist. */
  show(node: V2Node | undefined): void {
    const before = this.#node
    this.#node = node
    if (node === undefined || node.dir === true) this.#value.replaceChildren()
    else if (node.value !== before?.value || this.#value.childElementCount === 0) {
      this.#value.replaceChildren(valueBox(fromText(node.key ?? ''), fromText(node.value ?? '')))
    }
    const children =
      node === undefined
        ? [emptyBox('This key or directory does not exist. It may have expired.')]
        : present(node.dir === true ? this.#folder(node) : this.#leaf(node))
    patch(this.#main, children)
  }

  #folder(node: V2Node): Child[] {
    const { key = '', nodes = [], ttl } = node
    const dialogs = this.#dialogs
    const path = partsOf(key).join('/')
    const actions = [
      button('New key…', () => dialogs.create(path, 'key'), { class: 'primary' }),
      button('New directory…', () => dialogs.create(path, 'directory')),
      path !== '' && button('TTL…', () => dialogs.setFolderTtl(node)),
      path !== '' && button('Delete…', () => dialogs.removeFolder(node), { class: 'danger' }),
      ttl !== undefined && h('span', { class: 'note' }, `Expires in ${durationText(ttl)}.`),
    ]
    const rows = nodes.slice(0, this.#shownCount).map(nodeRow)
    const rest = nodes.length - rows.length
    const showMore = (): void => {
      this.#shownCount += SHOWN_NODES
      this.show(this.#node)
    }
    return [
      key !== '' && h('h2', { class: 'key-name' }, `${key}/`),
      bar(...actions),
      nodes.length === 0
        ? emptyBox('No keys are listed here. The v2 API hides names that start with “_”.')
        : table('Keys', ['Key', 'Value', 'TTL', 'Modified index'], rows),
      rest > 0 && button(`Show more (${countText(rest)})`, showMore),
    ]
  }

  #leaf(node: V2Node): Child[] {
    const { key = '', ttl, modifiedIndex = 0, createdIndex = 0 } = node
    const canEdit = isEditable(node)
    return [
      h('h2', { class: 'key-name' }, key),
      bar(
        button('Edit…', () => this.#dialogs.edit(node), { disabled: !canEdit }),
        button('Delete…', () => this.#dialogs.remove(node), { class: 'danger' }),
        !canEdit && h('span', { class: 'note' }, 'The v2 API cannot show all of its bytes.'),
      ),
      h(
        'dl',
        { class: 'facts' },
        fact('Modified index', countText(modifiedIndex)),
        fact('Created index', countText(createdIndex)),
        fact('TTL', ttl === undefined ? 'none' : durationText(ttl)),
      ),
    ]
  }
}

function nodeRow({ key = '', dir, value = '', ttl, modifiedIndex = 0 }: V2Node): HTMLElement {
  const name = partsOf(key).at(-1) ?? key
  const tr = row(
    link(dir === true ? `${name}/` : name, addressOfPath(key), { class: 'code' }),
    dir !== true && h('span', { class: 'code preview' }, previewOf(value)),
    ttl === undefined ? '' : durationText(ttl),
    countText(modifiedIndex),
  )
  return keyed(key, tr)
}
