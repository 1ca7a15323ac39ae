import { fromText } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { editedText, editFormatOf, valueOfEdited } from '../../data/values/edited-text.js'
import type { V2Keys, V2Node } from '../../member/v2-keys.js'
import { V2Conflict, V2Writer } from '../../member/v2-writer.js'
import { act } from '../../page/act.js'
import { h } from '../../page/elements.js'
import type { FormField } from '../../page/form-dialog.js'
import type { Page } from '../../page/view.js'

/** The character that a member substitutes for invalid UTF-8. */
const REPLACEMENT_CHARACTER = '\ufffd'
const PREVIEW_CHARACTERS = 200
/** 100 years. As in etcd, an expiry after the year 2262 overflows without an error. */
const TTL_SECONDS_MAX = 100 * 365 * 86_400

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

/** Truncates a long value and states its full length. */
export const previewOf = (value: string): string =>
  value.length > PREVIEW_CHARACTERS
    ? `${value.slice(0, PREVIEW_CHARACTERS)}… (${countText(value.length)} characters in total)`
    : value

function checkedTtl(text = ''): string {
  if (Number(text) <= TTL_SECONDS_MAX) return text
  throw new Error(`A TTL can be at most ${countText(TTL_SECONDS_MAX)} seconds (100 years).`)
}

/** A label shows a name without its trailing and repeated spaces. */
const asDisplayed = (name: string): string => name.replace(/\s+/g, ' ').trim()

/**
 * Runs the writes of one dialog. After a conflict, the error shows the other client's value, and
 * the next write applies to that version.
 */
function versionGuard(shown: V2Node, action: string) {
  let seen = shown
  return async (write: (seen: V2Node) => Promise<void>): Promise<void> => {
    try {
      await write(seen)
    } catch (error) {
      const now = error instanceof V2Conflict ? error.now : undefined
      if (!(error instanceof V2Conflict) || now === undefined || now.dir === true) throw error
      seen = now
      const value = `Its value is now “${previewOf(now.value ?? '')}”.`
      throw new Error(`${error.message} ${value} Click “${action}” again to proceed anyway.`)
    }
  }
}

/** The dialogs that change keys and directories of the v2 API. */
export function v2Dialogs({ page, keys, onDone }: V2DialogsOptions) {
  const newWriter = (): V2Writer => new V2Writer(keys, page.calls)
  return {
    async create(folder: string, kind: 'key' | 'directory'): Promise<void> {
      const writer = newWriter()
      const valueField = {
        name: 'value',
        label: 'Value',
        type: 'textarea',
        isOptional: true,
      } as const
      let path = ''
      const isDone = await act(page, {
        title: `New ${kind}`,
        fields: [
          { name: 'key', label: 'Key', value: folder === '' ? '/' : `/${folder}/` },
          ...(kind === 'key' ? [valueField] : []),
          TTL,
        ],
        action: 'Create',
        submit: async ({ key = '', value, ttl }) => {
          path = partsOf(key).join('/')
          const content = value !== undefined && { value: fromText(value.replaceAll('\r\n', '\n')) }
          await writer.create(path, { ...content, ttl: checkedTtl(ttl) })
          return `The ${kind} was created.`
        },
      })
      if (isDone) onDone(path)
    },

    async edit(node: V2Node): Promise<void> {
      const { key = '', value = '' } = node
      const [writer, guard] = [newWriter(), versionGuard(node, 'Save')]
      const form = editFormatOf(fromText(value))
      const shownTtl = String(node.ttl ?? '')
      await act(page, {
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
          { ...TTL, value: shownTtl, hint: 'Leave it unchanged to keep the expiry time.' },
        ],
        action: 'Save',
        submit: async (given) => {
          const edited = valueOfEdited(form, (given.value ?? '').replaceAll('\r\n', '\n'))
          const ttl = given.ttl === shownTtl ? undefined : checkedTtl(given.ttl)
          await guard((seen) => writer.setValue(seen, { value: edited, ttl }))
          return 'The value was saved.'
        },
      })
    },

    async setFolderTtl(node: V2Node): Promise<void> {
      const { key = '' } = node
      const writer = newWriter()
      const shownTtl = String(node.ttl ?? '')
      await act(page, {
        title: 'TTL of the directory',
        text: [h('p', { class: 'key-name' }, key)],
        fields: [
          {
            ...TTL,
            value: shownTtl,
            hint: 'The directory and its contents are deleted after this time. Leave it unchanged to keep the expiry time, or empty for no TTL.',
          },
        ],
        action: 'Save',
        submit: async ({ ttl }) => {
          if (ttl === shownTtl) return 'The expiry time is unchanged.'
          await writer.setDirectoryTtl(node, checkedTtl(ttl))
          return 'The TTL was saved.'
        },
      })
    },

    async remove(node: V2Node): Promise<void> {
      const { key = '' } = node
      const [writer, guard] = [newWriter(), versionGuard(node, 'Delete')]
      const isDone = await act(page, {
        title: 'Delete this key?',
        text: [
          h('p', { class: 'key-name' }, key),
          'This cannot be undone, because the v2 store keeps no history.',
        ],
        action: 'Delete',
        isDangerous: true,
        submit: () => guard((seen) => writer.delete(seen)).then(() => 'The key was deleted.'),
      })
      if (isDone) onDone(parentOf(key))
    },

    async removeFolder(node: V2Node): Promise<void> {
      const { key = '' } = node
      const writer = newWriter()
      const isDone = await act(page, {
        title: 'Delete this directory?',
        text: [
          h('p', { class: 'key-name' }, key),
          'This deletes all keys and directories in it. It cannot be undone.',
        ],
        fields: [{ name: 'name', label: `Type ${key} to confirm` }],
        action: 'Delete',
        isDangerous: true,
        submit: async ({ name = '' }) => {
          if (asDisplayed(name) !== asDisplayed(key)) throw new Error('The name does not match.')
          await writer.delete(node)
          return 'The directory was deleted.'
        },
      })
      if (isDone) onDone(parentOf(key))
    },
  }
}
