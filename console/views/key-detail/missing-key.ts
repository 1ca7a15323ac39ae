import { type ByteString, fromBase64 } from '../../data/byte-string.js'
import { countText } from '../../data/format-numbers.js'
import { type Deletion, findDeletion } from '../../member/deleted-key.js'
import { KeyWriter } from '../../member/key-writer.js'
import { isLeaseNotFound } from '../../member/lease-liveness.js'
import { button, h } from '../../page/elements.js'
import { emptyBox, fill, messageOf, type ViewOptions } from '../../page/view.js'
import { valueBox } from './value-box.js'

interface MissingKeyOptions extends ViewOptions {
  readonly key: ByteString
  readonly onRestored: () => void
}

/** Reports that a key does not exist, and offers to find its value before the deletion. */
export function missingKey(options: MissingKeyOptions): HTMLElement {
  const { page, key, signal } = options
  const region = h('div')
  const load = async (): Promise<HTMLElement[]> => {
    const deletion = await findDeletion(page.calls, key, signal)
    if (deletion === undefined)
      return [emptyBox('No deletion of this key was found since the last compaction.')]
    return lastValue(options, deletion)
  }
  const findButton = button('Find its last value', () => {
    findButton.remove()
    void fill({ ...options, region, load })
  })
  return h('div', {}, emptyBox(h('p', {}, 'This key does not exist.'), findButton), region)
}

function lastValue(options: MissingKeyOptions, { revision, last }: Deletion): HTMLElement[] {
  const { page, key, onRestored } = options
  const deletion = h('p', {}, `It was deleted at revision ${countText(revision)}.`)
  if (last === undefined) return [deletion, emptyBox('Its last value has been compacted.')]
  const value = fromBase64(last.value)
  const restore = async (lease: string | undefined): Promise<void> => {
    try {
      const change = { value, seenRevision: '0', ...(lease !== undefined && { lease }) }
      const outcome = await new KeyWriter(page.calls).put(key, change)
      page.notify(
        outcome.kind === 'written' ? 'The key was restored.' : 'The key already exists again.',
      )
      onRestored()
    } catch (error) {
      if (!isLeaseNotFound(error)) {
        page.notify(messageOf(error))
        return
      }
      const text =
        'The key was not restored, because its lease has expired. Without a lease it would never ' +
        'expire, so a lock would stay locked.'
      actions.replaceChildren(
        h('p', { class: 'state weak' }, text),
        button('Restore without a lease', () => restore(undefined), { class: 'danger' }),
      )
    }
  }
  const actions = h(
    'div',
    { role: 'status' },
    button('Restore', () => restore(last.lease)),
  )
  return [deletion, valueBox(key, value), actions]
}
