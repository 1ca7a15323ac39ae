import { fromText } from '../../data/byte-string.js'
import { editedText, editFormatOf, valueOfEdited } from '../../data/values/edited-text.js'
import type { V2Keys, V2Node } from '../../member/v2-keys.js'
import { h } from '../../page/elements.js'
import { type FormField, showFormDialog } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'

/** The character that a member substitutes for invalid UTF-8. */
const REPLACEMENT_CHARACTER = '\ufffd'

const TTL: FormField = {
  name: 'ttl',
  label: 'TTL in seconds (optional)',
  type: 'number',
  isOptional: true,
  hint: 'It is deleted after this time.',
}

interface V2DialogsOptions {
  readonly page: Page
  readonly keys: V2Keys
  /** Navigates to this key or directory. */
  readonly onDone: (path: string) => void
}

export const partsOf = (path: string): string[] => path.split('/').filter((part) => part !== '')
const parentOf = (path: string): string => partsOf(path).slice(0, -1).join('/')

/** A value with replaced bytes is not editable, because saving it would lose the original bytes. */
export const isEditable = ({ value = '' }: V2Node): boolean =>
  !value.includes(REPLACEMENT_CHARACTER)

/** The dialogs that change keys and directories of the v2 API. */
export function v2Dialogs({ page, keys, onDone }: V2DialogsOptions) {
  const pathField = (path: string): FormField => ({
    name: 'key',
    label: 'Key',
    value: path === '' ? '/' : `/${path}/`,
  })
  return {
    async createKey(folder: string): Promise<void> {
      let path = ''
      const isDone = await showFormDialog({
        title: 'New key',
        fields: [
          pathField(folder),
          { name: 'value', label: 'Value', type: 'textarea', isOptional: true },
          TTL,
        ],
        action: 'Create',
        submit: ({ key = '', value = '', ttl = '' }) => {
          path = partsOf(key).join('/')
          const text = fromText(value.replaceAll('\r\n', '\n'))
          const body = { value: text, ...(ttl !== '' && { ttl }) }
          return keys.change({ method: 'PUT', path, query: { prevExist: 'false' }, body })
        },
      })
      if (!isDone) return
      page.notify('The key was created.')
      onDone(path)
    },

    async createFolder(folder: string): Promise<void> {
      let path = ''
      const isDone = await showFormDialog({
        title: 'New directory',
        fields: [pathField(folder), TTL],
        action: 'Create',
        submit: ({ key = '', ttl = '' }) => {
          path = partsOf(key).join('/')
          const body = ttl === '' ? {} : { ttl }
          const query = { dir: 'true', prevExist: 'false' }
          return keys.change({ method: 'PUT', path, query, body })
        },
      })
      if (!isDone) return
      page.notify('The directory was created.')
      onDone(path)
    },

    async edit(node: V2Node): Promise<void> {
      const { key = '', value = '', ttl, modifiedIndex = 0 } = node
      const path = partsOf(key).join('/')
      const form = editFormatOf(fromText(value))
      const isDone = await showFormDialog({
        title: 'Change the value',
        text: [h('p', { class: 'key-name' }, key)],
        fields: [
          {
            name: 'value',
            label: form === 'base64' ? 'Value, as base64' : 'Value',
            type: 'textarea',
            isOptional: true,
            value: editedText(form, fromText(value)),
          },
          { ...TTL, value: ttl === undefined ? '' : String(ttl) },
        ],
        action: 'Save',
        submit: async (given) => {
          const text = (given.value ?? '').replaceAll('\r\n', '\n')
          const body = { value: valueOfEdited(form, text), ...(given.ttl && { ttl: given.ttl }) }
          const query = { prevIndex: String(modifiedIndex) }
          await keys.change({ method: 'PUT', path, query, body })
        },
      })
      if (!isDone) return
      page.notify('The value was saved.')
      onDone(path)
    },

    async setFolderTtl({ key = '', ttl }: V2Node): Promise<void> {
      const path = partsOf(key).join('/')
      const isDone = await showFormDialog({
        title: 'TTL of the directory',
        text: [h('p', { class: 'key-name' }, key)],
        fields: [
          {
            ...TTL,
            value: ttl === undefined ? '' : String(ttl),
            hint: 'The directory and its contents are deleted after this time. Leave empty for no TTL.',
          },
        ],
        action: 'Save',
        submit: (given) => {
          const body = { ttl: given.ttl ?? '' }
          const query = { dir: 'true', prevExist: 'true' }
          return keys.change({ method: 'PUT', path, query, body })
        },
      })
      if (isDone) onDone(path)
    },

    async remove({ key = '', modifiedIndex = 0 }: V2Node): Promise<void> {
      const path = partsOf(key).join('/')
      const isDone = await showFormDialog({
        title: 'Delete this key?',
        text: [
          h('p', { class: 'key-name' }, key),
          h('p', {}, 'This cannot be undone, because the v2 store keeps no history.'),
        ],
        action: 'Delete',
        isDangerous: true,
        submit: () => {
          const query = { prevIndex: String(modifiedIndex) }
          return keys.change({ method: 'DELETE', path, query })
        },
      })
      if (!isDone) return
      page.notify('The key was deleted.')
      onDone(parentOf(path))
    },

    async removeFolder({ key = '' }: V2Node): Promise<void> {
      const path = partsOf(key).join('/')
      const isDone = await showFormDialog({
        title: 'Delete this directory?',
        text: [
          h('p', { class: 'key-name' }, key),
          h('p', {}, 'This deletes all keys and directories in it. It cannot be undone.'),
        ],
        fields: [{ name: 'name', label: `Type ${key} to confirm` }],
        action: 'Delete',
        isDangerous: true,
        submit: async ({ name }) => {
          if (name?.trim() !== key) throw new Error('The name does not match.')
          await keys.change({ method: 'DELETE', path, query: { dir: 'true', recursive: 'true' } })
        },
      })
      if (!isDone) return
      page.notify('The directory was deleted.')
      onDone(parentOf(path))
    },
  }
}
