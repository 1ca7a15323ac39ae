import { type ByteString, fromBase64 } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { NO_LEASE, rangeOfKey } from '../../../src/key-restore/key-store.js'
import { isLockKey } from '../../../src/key-restore/lock-key.js'
import { planRestore } from '../../../src/key-restore/plan.js'
import { runRestore } from '../../../src/key-restore/restore.js'
import { skippedTexts } from '../../data/keys/restore-text.js'
import { type Deletion, findDeletion } from '../../member/deleted-key.js'
import { gatewayStore } from '../../member/gateway-store.js'
import { RepeatingCalls } from '../../member/lost-response.js'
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
  const old = { key, value, lease: BigInt(last.lease ?? 0), modRevision: Number(last.mod_revision) }
  if (isLockKey(old)) {
    const text = 'It belonged to a lock or an election, so it cannot be restored.'
    return [deletion, valueBox(key, value), h('p', { class: 'state weak' }, text)]
  }
  const restore = async (lease: bigint): Promise<void> => {
    const plan = await planRestore(gatewayStore(new RepeatingCalls(page.calls)), {
      range: rangeOfKey(key),
      source: async function* () {
        yield { entries: [{ ...old, lease }], remaining: 1 }
      },
      revertsChanged: false,
      deletesNewer: false,
    })
    const report = await runRestore(plan)
    const { leaseExpired, keptChanged } = report.outcomes
    if (leaseExpired.count > 0) {
      const text =
        'The key was not restored, because its lease has expired. Without a lease it would never ' +
        'expire, so a lock would stay locked.'
      actions.replaceChildren(
        h('p', { class: 'state weak' }, text),
        restoreButton('Restore without a lease', NO_LEASE, { class: 'danger' }),
      )
      return
    }
    const done = keptChanged.count > 0 ? 'The key already exists again.' : 'The key was restored.'
    page.notify(skippedTexts(report, 'skipped')[0] ?? done)
    onRestored()
  }
  const restoreButton = (label: string, lease: bigint, attributes = {}): HTMLElement =>
    button(label, () => restore(lease).catch((error) => page.notify(messageOf(error))), attributes)
  const actions = h('div', { role: 'status' }, restoreButton('Restore', old.lease))
  return [deletion, valueBox(key, value), actions]
}
