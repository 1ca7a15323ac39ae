/** `etcdctl export`. */
import { countOf } from '../../../../base/format/count-text.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { ClientError } from '../../../../client/client-error.js'
import { EXPORT_FORMATS, type ExportFormat } from '../../../../key-restore/files/export-formats.js'
import { IMPORT_BYTES_MAX } from '../../../../key-restore/files/import-file.js'
import { NO_LEASE, rangeOfKey } from '../../../../key-restore/key-store.js'
import { scan } from '../../../../key-restore/scan.js'
import { installNativeLatin1 } from '../../../../platform/native-latin1.js'
import { nextIteration } from '../../../../platform/timers.js'
import { grpcStore } from '../../session/grpc-store.js'
import type { Session } from '../../session/session.js'
import { givenRevision, selectedRange, wantsJson } from '../restore/selection.js'

export async function runExport(session: Session): Promise<void> {
  const { console } = session
  const range = selectedRange(session, 'export')
  let revision = givenRevision(session)
  const format = await chosenFormat(session)
  installNativeLatin1()
  const store = await grpcStore(session)
  let [count, leased, bytes] = [0, 0, 0]
  const held = [Buffer.from(format.start())]
  const flush = (): void => {
    for (const chunk of held.splice(0)) console.out(chunk)
  }
  try {
    for await (const page of readAhead(scan(store, range, { revision }))) {
      revision = page.revision
      const kept = page.entries.filter(({ lease }) => lease === NO_LEASE)
      leased += page.entries.length - kept.length
      const chunk = Buffer.from(kept.map((entry) => format.entry(entry, count++)).join(''))
      bytes += chunk.length
      held.push(chunk)
      // A part of a CSV file would look complete.
      if (format !== EXPORT_FORMATS.csv) flush()
    }
  } catch (error) {
    const formatMessage = (text: string): string => `the export is incomplete: ${text}`
    if (!(error instanceof ClientError)) throw error
    throw session.failureOf(error, count === 0 ? {} : { formatMessage })
  }
  flush()
  console.out(format.end(count))
  // The revision is not in the file, so that the same keys always give the same file.
  console.err(`Exported ${countOf(count, 'key')} at revision ${revision}.\n`)
  if (leased > 0) console.err(`Omitted ${countOf(leased, 'key')} with a lease.\n`)
  else if (count === 0 && range.end === rangeOfKey(range.key).end)
    console.err('To export the keys that start with this text, add --prefix.\n')
  if (bytes > IMPORT_BYTES_MAX)
    console.err('The file exceeds the 256 MiB that etcdctl apply reads. Export smaller ranges.\n')
}

/** Lets the member prepare the next page while the current one is formatted. */
async function* readAhead<Page>(pages: AsyncIterator<Page>): AsyncGenerator<Page, void, void> {
  for (let page = await pages.next(); page.done !== true; ) {
    const next = pages.next()
    // Its error is thrown when the page is needed.
    next.catch(() => undefined)
    // The request is sent in this iteration.
    await nextIteration()
    yield page.value
    page = await next
  }
}

async function chosenFormat(session: Session): Promise<ExportFormat> {
  const fallback = (await wantsJson(session)) ? 'json' : 'yaml'
  const name = session.flags.isGiven('format') ? session.flags.text('format') : fallback
  const format = new Map(Object.entries(EXPORT_FORMATS)).get(name)
  if (format !== undefined) return format
  throw new CommandFailure('--format must be yaml, json or csv', EXIT.badFeature)
}
