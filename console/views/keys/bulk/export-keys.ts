import { countOf, countText } from '../../../../src/base/format/count-text.js'
import { IMPORT_BYTES_MAX } from '../../../../src/key-restore/files/import-file.js'
import { fileNameOf } from '../../../data/file-name.js'
import { sizeText } from '../../../data/format-numbers.js'
import { type ListScope, scopeText } from '../../../data/keys/key-scope.js'
import type { Job } from '../../../jobs/job-list.js'
import { startJob } from '../../../jobs/job-panel.js'
import { type ExportFormat, exportKeys } from '../../../member/bulk/key-export.js'
import { download } from '../../../page/elements.js'
import type { Page } from '../../../page/view.js'

interface ExportRequest {
  readonly scope: ListScope
  readonly form: ExportFormat
  /** Undefined = the current revision. */
  readonly revision: string | undefined
  readonly isSerializable: boolean
}

/** Starts a job that saves the keys of a scope as a file. */
export function startExport(page: Page, request: ExportRequest): void {
  const { scope, form, revision } = request
  const at = revision === undefined ? '' : ` at revision ${countText(revision)}`
  const name = `${scope.prefix === '' ? 'keys' : fileNameOf(scope.prefix)}.${form.toLowerCase()}`
  const job: Job = {
    title: `Export ${scopeText(scope)}${at} as ${form}`,
    async run({ calls, signal, progress }) {
      let [count, leasedCount] = [0, 0]
      const onProgress = (keys: number, share: number, leftOut: number): void => {
        count = keys
        leasedCount = leftOut
        progress(`${countOf(keys, 'key')} read…`, share)
      }
      const file = await exportKeys(scope, { ...request, calls, signal, onProgress })
      download(name, [file])
      const leased =
        leasedCount === 0
          ? ''
          : ` ${countOf(leasedCount, 'key')} with a lease left out: YAML has no leases.`
      const result = `${countOf(count, 'key')} exported to ${name}.${leased}`
      if (file.size <= IMPORT_BYTES_MAX) return result
      return `${result} The console cannot import it, because it exceeds ${sizeText(IMPORT_BYTES_MAX)}.`
    },
    nextSteps: (isComplete) => [!isComplete && ['Try again', () => startJob(page, job)]],
  }
  startJob(page, job)
}
