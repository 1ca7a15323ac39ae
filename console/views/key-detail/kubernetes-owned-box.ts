import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { shownName } from '../../data/keys/shown-name.js'
import type { Ownership } from '../../data/kubernetes/kubernetes-owned.js'
import { KeyWriter } from '../../member/key-writer.js'
import type { KeyValue } from '../../member/messages.js'
import { act } from '../../page/act.js'
import { h } from '../../page/elements.js'
import type { Page } from '../../page/view.js'

/** Explains why a value has no Edit button. */
export const ownershipNote = ({ reason, command }: Ownership): HTMLElement =>
  h(
    'p',
    { class: 'note before' },
    reason,
    command !== undefined && ' To change it: ',
    command !== undefined && h('code', {}, command),
  )

/**
 * Restores an older value byte for byte, without the editor. Resolves to whether it was restored.
 */
export function restoreWhole(
  given: Readonly<{ page: Page; key: ByteString; current: KeyValue; value: ByteString }>,
): Promise<boolean> {
  const { page, key, current, value } = given
  const writer = new KeyWriter(page.calls)
  return act(page, {
    title: 'Restore the older version?',
    text: [
      h('p', { class: 'key-name' }, shownName(key)),
      'This change bypasses the Kubernetes API server.',
    ],
    action: 'Restore',
    isDangerous: true,
    submit: async () => {
      const change = { value, seenRevision: current.mod_revision }
      const outcome = await writer.put(key, change)
      if (outcome.kind === 'changed')
        throw new Error(
          'Another client has changed the key. Close this dialog, and check its new value.',
        )
      return 'The older version was restored.'
    },
  })
}
