import { type ByteString, fromText } from '../../data/byte-string.js'
import { countOf } from '../../data/format-numbers.js'
import { leaseOfName } from '../../data/hex-ids.js'
import { keyOfName, nameOfKey } from '../../data/keys/key-name.js'
import { KeyReader } from '../../member/key-reader.js'
import { KeyWriter } from '../../member/key-writer.js'
import { h } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import type { ViewOptions } from '../../page/view.js'

/**
 * Prompts for a new key, creates it and returns it. If `from` has a value, that value is copied.
 */
export async function createKey(
  { page }: ViewOptions,
  from: Readonly<{ key: ByteString; value?: ByteString }>,
): Promise<ByteString | undefined> {
  let created = ''
  const isCopy = from.value !== undefined
  const isDone = await showFormDialog({
    title: isCopy ? 'Duplicate the key' : 'New key',
    fields: [
      { name: 'key', label: 'Key', value: nameOfKey(from.key) },
      ...(isCopy
        ? []
        : [{ name: 'value', label: 'Value', type: 'textarea', isOptional: true } as const]),
      {
        name: 'lease',
        label: 'Lease (optional)',
        isOptional: true,
        hint: 'The id of the lease that the key ends with.',
      },
    ],
    action: 'Create',
    submit: async ({ key = '', value = '', lease = '' }) => {
      created = keyOfName(key)
      // Forms submit line breaks as CRLF.
      const given = from.value ?? fromText(value.replaceAll('\r\n', '\n'))
      const change = { value: given, seenRevision: '0' }
      const outcome = await new KeyWriter(page.calls).put(
        created,
        lease === '' ? change : { ...change, lease: leaseOfName(lease) },
      )
      if (outcome.kind === 'changed') throw new Error('This key already exists.')
    },
  })
  if (!isDone) return undefined
  page.notify('The key was created.')
  return created
}

/**
 * Counts the keys with a prefix, asks for confirmation, and deletes them if none has changed since.
 * Returns the revision of the deletion; undefined = nothing was deleted.
 */
export async function deleteKeys(
  options: ViewOptions,
  prefix: ByteString,
): Promise<string | undefined> {
  const { page, signal } = options
  const reader = new KeyReader({ calls: page.calls, signal })
  const { count, revision } = await reader.count(prefix)
  const which = prefix === '' ? 'every key of the cluster' : 'all keys that begin with'
  let deletion: string | undefined
  const isDone = await showFormDialog({
    title: `Delete ${countOf(count, 'key')}?`,
    text: [
      h('p', {}, `This deletes ${which}${prefix === '' ? '.' : ''}`),
      prefix !== '' && h('p', { class: 'key-name' }, nameOfKey(prefix)),
      h('p', {}, 'It can be undone until the history is compacted. Leases are not restored.'),
    ],
    fields: [{ name: 'count', label: `Type ${count} to confirm` }],
    action: 'Delete',
    isDangerous: true,
    submit: async (given) => {
      if (given.count?.replace(/\D/g, '') !== String(count)) {
        throw new Error('The number does not match.')
      }
      const outcome = await new KeyWriter(page.calls).deletePrefix(prefix, revision)
      if (outcome.kind === 'written') {
        deletion = outcome.revision
        return
      }
      throw new Error('Keys were changed since they were counted. Nothing was deleted.')
    },
  })
  if (isDone) page.notify(`${countOf(count, 'key')} deleted.`)
  return deletion
}
