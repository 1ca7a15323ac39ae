import { failureText } from '../../../src/base/failure-text.js'
import { sanitizeFileName } from '../../data/file-name.js'
import { sizeText } from '../../data/format-numbers.js'
import type { Job } from '../../jobs/job-list.js'
import { startJob } from '../../jobs/job-panel.js'
import { needsV2User, readSnapshot } from '../../member/snapshot-reader.js'
import { download } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import { loginFields } from '../../page/sign-in-dialog.js'
import type { Page } from '../../page/view.js'

type ReadOptions = Parameters<typeof readSnapshot>[0]

/** Starts a job that saves a snapshot of the member. A stream cannot be resumed, only repeated. */
export function startSnapshotDownload(page: Page, memberName: string): void {
  const job: Job = {
    title: `Download a snapshot of ${memberName}`,
    async run({ signal, progress }) {
      const onProgress = (received: number, total: number): void =>
        progress(`${sizeText(received)} of ${sizeText(total)}`, received / total)
      const options = { calls: page.calls, signal, onProgress }
      const blob = await readSnapshot(options)
        .catch((error: unknown) =>
          needsV2User(error) ? readAsV2User(options) : Promise.reject(error),
        )
        .catch((error: unknown) => {
          throw new Error(`Nothing was saved. Cause: ${failureText(error)}`, { cause: error })
        })
      const time = new Date().toISOString().slice(0, 19).replace(/\D/g, '-')
      const name = `etcd-${sanitizeFileName(memberName)}-${time}.db`
      download(name, [blob])
      return `${sizeText(blob.size)} saved as ${name}.`
    },
    nextSteps: (isComplete) => [!isComplete && ['Try again', () => startJob(page, job)]],
  }
  startJob(page, job)
}

/** The dialog closes at the first chunk, which shows that the member has accepted the user. */
async function readAsV2User(options: ReadOptions): Promise<Blob> {
  let reading: Promise<Blob> | undefined
  const isAccepted = await showFormDialog({
    title: 'Sign in to the v2 API',
    text: ['A snapshot contains the v2 data, so it needs a v2 user with the root role.'],
    fields: loginFields('root'),
    action: 'Download',
    submit: ({ name = '', password = '' }) =>
      new Promise<void>((resolve, reject) => {
        const onProgress: ReadOptions['onProgress'] = (received, total) => {
          resolve()
          options.onProgress(received, total)
        }
        reading = readSnapshot({ ...options, onProgress, v2User: { name, password } })
        reading.catch((error: unknown) =>
          reject(needsV2User(error) ? new Error('Wrong password, or not a v2 root user.') : error),
        )
      }),
  })
  if (!isAccepted || reading === undefined) throw new Error('No v2 user has signed in.')
  return reading
}
