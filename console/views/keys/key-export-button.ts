import type { ByteString } from '../../data/byte-string.js'
import { fileNameOf } from '../../data/files/file-name.js'
import { countOf } from '../../data/format-numbers.js'
import { type ExportFormat, exportKeys } from '../../member/key-export.js'
import { button, download } from '../../page/elements.js'
import { isAborted, messageOf, type ViewOptions } from '../../page/view.js'

/** Saves the keys that are shown as a file. */
export function keyExportButton(
  { page, signal }: ViewOptions,
  form: ExportFormat,
  shown: () => Readonly<{ prefix: ByteString; revision: string | undefined }>,
): HTMLElement {
  const { calls } = page
  const save = button(`Export as ${form}`, async () => {
    save.disabled = true
    const { prefix, revision } = shown()
    let count = 0
    try {
      const onProgress = (keys: number): void => {
        count = keys
        page.notify(`${countOf(keys, 'key')} read…`)
      }
      const file = await exportKeys({ calls, signal, prefix, revision, form, onProgress })
      download(`${prefix === '' ? 'keys' : fileNameOf(prefix)}.${form.toLowerCase()}`, [file])
      page.notify(`${countOf(count, 'key')} exported.`)
    } catch (error) {
      if (!isAborted(error)) page.notify(messageOf(error))
    }
    save.disabled = false
  })
  return save
}
