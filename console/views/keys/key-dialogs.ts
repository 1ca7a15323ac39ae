import { type ByteString, fromText } from '../../../src/base/bytes/byte-string.js'
import { keyOfName } from '../../../src/base/format/key-name.js'
import { leaseOfName } from '../../data/hex-ids.js'
import { shownName } from '../../data/keys/shown-name.js'
import { KeyWriter } from '../../member/key-writer.js'
import { act } from '../../page/act.js'
import type { ViewOptions } from '../../page/view.js'

/**
 * Prompts for a new key, creates it and returns it. If `from` has a value, that value is copied.
 */
export async function createKey(
  { page }: ViewOptions,
  from: Readonly<{ key: ByteString; value?: ByteString }>,
): Promise<ByteString | undefined> {
  const writer = new KeyWriter(page.calls)
  let created = ''
  const isCopy = from.value !== undefined
  const isDone = await act(page, {
    title: isCopy ? 'Duplicate the key' : 'New key',
    fields: [
      { name: 'key', label: 'Key', value: shownName(from.key) },
      ...(isCopy
        ? []
        : [{ name: 'value', label: 'Value', type: 'textarea', isOptional: true } as const]),
      {
        name: 'lease',
        label: 'Lease (optional)',
        isOptional: true,
        hint: 'A lease ID in hex. The key is deleted when the lease expires.',
      },
    ],
    action: 'Create',
    submit: async ({ key = '', value = '', lease = '' }) => {
      created = keyOfName(key)
      // Forms submit line breaks as CRLF.
      const given = from.value ?? fromText(value.replaceAll('\r\n', '\n'))
      const change = { value: given, seenRevision: '0' }
      const outcome = await writer.put(
        created,
        lease === '' ? change : { ...change, lease: leaseOfName(lease) },
      )
      if (outcome.kind === 'changed')
        throw new Error('This key already exists. Choose another name.')
      return 'The key was created.'
    },
  })
  return isDone ? created : undefined
}
