import { type ByteString, fromBase64 } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { sizeText } from '../../data/format-numbers.js'
import { findDeletion } from '../../member/deleted-key.js'
import { versionsBefore } from '../../member/key-history.js'
import type { KeyReader } from '../../member/key-reader.js'
import type { KeyValue } from '../../member/messages.js'
import { bar, button, h } from '../../page/elements.js'
import { failureBox, isAborted, type ViewOptions } from '../../page/view.js'
import { diffBox } from './diff-box.js'

const VERSIONS_PER_PAGE = 20
const COMPACTED = 'Older versions have been compacted.'

interface KeyHistoryOptions extends ViewOptions {
  readonly reader: KeyReader
  readonly key: ByteString
  readonly current: KeyValue
  /** Begins an edit with the value of an older version; undefined = the key is read-only. */
  readonly onRestore: ((value: ByteString) => unknown) | undefined
  /** Replaces the box with one that starts at the newest version. */
  readonly onReload: () => void
}

export interface KeyHistoryBox {
  readonly element: HTMLElement
  /** Offers to reload. The list stays, so that a busy key does not reset the chosen versions. */
  markOutdated(): void
}

const versionName = ({ version = '0', mod_revision, value }: KeyValue): string =>
  [
    `version ${countText(version)}`,
    `revision ${countText(mod_revision)}`,
    sizeText(fromBase64(value).length),
  ].join(', ')

/** Lists the versions of a key and shows the diff between two of them. */
export function keyHistoryBox(options: KeyHistoryOptions): KeyHistoryBox {
  const { page, signal, reader, key, current, onRestore, onReload } = options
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
    onRestore?.(fromBase64(chosen(older).value)),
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
  const oldest = (): KeyValue => versions.at(-1) ?? current
  const add = (found: readonly KeyValue[]): void => {
    const isFirst = versions.length === 1
    versions.push(...found)
    offer(found)
    if (isFirst) older.value = found[0]?.mod_revision ?? current.mod_revision
    compare()
  }
  /** Runs a step that adds versions and returns the end of the list. */
  const load = async (step: () => Promise<(Node | string)[]>): Promise<void> => {
    end.replaceChildren('Loading…')
    try {
      end.replaceChildren(...(await step()))
    } catch (error) {
      if (!isAborted(error)) end.replaceChildren(failureBox(error, () => load(step)))
    }
  }
  const creationText = (): string =>
    `The key was created at revision ${countText(oldest().create_revision)}. `
  const addOlder = async (): Promise<(Node | string)[]> => {
    const found = await versionsBefore(reader, key, {
      newest: oldest(),
      countMax: VERSIONS_PER_PAGE,
    })
    add(found.versions)
    if (found.end === undefined) return [button('Older versions', () => load(addOlder))]
    if (found.end === 'compacted') return [COMPACTED]
    return [creationText(), button('Find versions before a deletion', () => load(addDeleted))]
  }
  const addDeleted = async (): Promise<(Node | string)[]> => {
    const deletion = await findDeletion(page.calls, key, signal, oldest().create_revision)
    if (deletion === undefined) {
      return [creationText(), 'No earlier deletion was found since the last compaction.']
    }
    if (deletion.last === undefined) return [COMPACTED]
    add([deletion.last])
    return addOlder()
  }
  older.addEventListener('change', compare)
  newer.addEventListener('change', compare)
  offer([current])
  void load(addOlder)
  const outdated = h(
    'p',
    { class: 'state weak', role: 'status', hidden: true },
    'The key has changed since this history was read. ',
    button('Show the newer versions', onReload),
  )
  const element = h(
    'section',
    { class: 'history', 'aria-label': 'History' },
    h('h3', {}, 'History'),
    outdated,
    bar('From', older, 'to', newer, onRestore !== undefined && restore),
    diff,
    end,
  )
  return {
    element,
    markOutdated() {
      outdated.hidden = false
    },
  }
}
