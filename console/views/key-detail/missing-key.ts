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
import { button, h, paragraph, warning } from '../../page/elements.js'
import { emptyBox, type ViewOptions } from '../../page/view.js'
import { valueBox } from './value-box.js'

interface MissingKeyOptions extends ViewOptions {
  readonly key: ByteString
}

/** Reports that a key does not exist, and offers to find its value before the deletion. */
export function missingKey(options: MissingKeyOptions): HTMLElement {
  const { page, key, signal } = options
  const region = h('div')
  const findButton = button('Find its last value', async () => {
    region.replaceChildren(emptyBox('Reading the history…'))
    const deletion = await findDeletion(page.calls, key, signal).finally(() =>
      region.replaceChildren(),
    )
    findButton.remove()
    if (deletion !== undefined) region.append(...lastValue(options, deletion))
    else region.append(emptyBox('No deletion of this key was found since the last compaction.'))
  })
  return h('div', {}, emptyBox(paragraph('This key does not exist.'), findButton), region)
}

function lastValue(options: MissingKeyOptions, { revision, last }: Deletion): HTMLElement[] {
  const { page, key } = options
  const deletion = paragraph(`It was deleted at revision ${countText(revision)}.`)
  if (last === undefined) return [deletion, emptyBox('Its last value has been compacted.')]
  const value = fromBase64(last.value)
  const old = { key, value, lease: BigInt(last.lease ?? 0), modRevision: Number(last.mod_revision) }
  if (isLockKey(old)) {
    const text = 'It belonged to a lock or an election, so it cannot be restored.'
    return [deletion, valueBox(key, value), warning(text)]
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
        warning(text),
        restoreButton('Restore without a lease', NO_LEASE, { class: 'danger' }),
      )
      return
    }
    const [result = 'The key was restored.'] = skippedTexts(report, 'skipped')
    page.notify(keptChanged.count > 0 ? 'The key already exists again.' : result)
    page.refresher.refresh()
  }
  const restoreButton = (label: string, lease: bigint, attributes = {}): HTMLElement =>
    button(label, () => restore(lease), attributes)
  const actions = h('div', { role: 'status' }, restoreButton('Restore', old.lease))
  return [deletion, valueBox(key, value), actions]
}
