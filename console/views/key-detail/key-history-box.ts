import { type ByteString, fromBase64 } from '../../data/byte-string.js'
import { countText, sizeText } from '../../data/format-numbers.js'
import { versionsBefore } from '../../member/key-history.js'
import type { KeyReader } from '../../member/key-reader.js'
import type { KeyValue } from '../../member/messages.js'
import { button, h } from '../../page/elements.js'
import { failureBox, isAborted } from '../../page/view.js'
import { diffBox } from './diff-box.js'

const VERSIONS_PER_PAGE = 20
const ENDS = {
  created: 'This is the complete history of the key.',
  compacted: 'Older versions have been compacted.',
} as const

interface KeyHistoryOptions {
  readonly reader: KeyReader
  readonly key: ByteString
  readonly current: KeyValue
  /** Begins an edit with the value of an older version. */
  readonly onRestore: (value: ByteString) => void
}

const versionName = ({ version = '0', mod_revision, value }: KeyValue): string =>
  [
    `version ${countText(version)}`,
    `revision ${countText(mod_revision)}`,
    sizeText(fromBase64(value).length),
  ].join(', ')

/** Lists the versions of a key and shows the diff between two of them. */
export function keyHistoryBox(options: KeyHistoryOptions): HTMLElement {
  const { reader, key, current, onRestore } = options
  const versions = [current]
  const older = h('select', { 'aria-label': 'Older version' })
  const newer = h('select', { 'aria-label': 'Newer version' })
  const diff = h('div')
  const end = h('div', { class: 'note' })
  const chosen = (select: HTMLSelectElement): KeyValue =>
    versions.find(({ mod_revision }) => mod_revision === select.value) ?? current
  const compare = (): void => {
    restore.disabled = chosen(older) === current
    diff.replaceChildren(diffBox(fromBase64(chosen(older).value), fromBase64(chosen(newer).value)))
  }
  const restore = button('Restore the older version…', () =>
    onRestore(fromBase64(chosen(older).value)),
  )
  const offer = (found: readonly KeyValue[]): void => {
    for (const select of [older, newer]) {
      select.append(
        ...found.map((version) =>
          h('option', { value: version.mod_revision }, versionName(version)),
        ),
      )
    }
  }
  const loadMore = async (): Promise<void> => {
    end.replaceChildren('Loading…')
    try {
      const newest = versions.at(-1) ?? current
      const page = await versionsBefore(reader, key, { newest, countMax: VERSIONS_PER_PAGE })
      const isFirst = versions.length === 1
      versions.push(...page.versions)
      offer(page.versions)
      if (isFirst) older.value = page.versions[0]?.mod_revision ?? current.mod_revision
      compare()
      end.replaceChildren(
        page.end === undefined ? button('Older versions', loadMore) : ENDS[page.end],
      )
    } catch (error) {
      if (!isAborted(error)) end.replaceChildren(failureBox(error, loadMore))
    }
  }
  older.addEventListener('change', compare)
  newer.addEventListener('change', compare)
  offer([current])
  void loadMore()
  return h(
    'section',
    { class: 'history', 'aria-label': 'History' },
    h('h3', {}, 'History'),
    h('div', { class: 'bar' }, 'From', older, 'to', newer, restore),
    diff,
    end,
  )
}
