import { type ByteString, keyAfter } from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { keyListText, keyOfName } from '../../../src/base/format/key-name.js'
import { decodeTextFile } from '../../../src/key-restore/files/file-text.js'
import { movedEntries, readImport } from '../../../src/key-restore/files/import-entries.js'
import { IMPORT_BYTES_MAX, type ImportFile } from '../../../src/key-restore/files/import-file.js'
import { JSON_ENCODINGS, type JsonEncoding } from '../../../src/key-restore/files/import-json.js'
import { writeAddress } from '../../data/address.js'
import { sizeText, timeText } from '../../data/format-numbers.js'
import { PREVIEW_BYTES, valuePreview } from '../../data/keys/key-summary.js'
import { shownName } from '../../data/keys/shown-name.js'
import type { Job } from '../../jobs/job-list.js'
import { startJob } from '../../jobs/job-panel.js'
import {
  type ImportPlan,
  planImport,
  runImport,
  type ShownChange,
} from '../../member/bulk/key-import.js'
import { RepeatingCalls } from '../../member/lost-response.js'
import {
  bar,
  button,
  h,
  labelled,
  PLAIN_INPUT,
  paragraph,
  row,
  table,
  warning,
} from '../../page/elements.js'
import {
  emptyBox,
  failureBox,
  isAborted,
  signalSequence,
  type View,
  type ViewOptions,
} from '../../page/view.js'
import { isMeantAsSnapshot, readSnapshotKeys } from '../../snapshot/snapshot-keys.js'
import { bulkOptions } from './bulk/dialog-parts.js'

const FILE_CHANGED = 'The file has changed on disk since you chose it. Choose it again.'
const STEP_NAMES = { checking: 'Checking the snapshot', reading: 'Reading its keys' } as const
const ENCODING_NAMES: Readonly<Record<JsonEncoding, string>> = {
  file: 'detect',
  text: 'text',
  base64: 'base64',
}

/** Imports the keys of a file after a preview of the changes. */
export function createImportView(options: ViewOptions): View {
  const { page, signal } = options
  const file = h('input', { type: 'file', required: true })
  const prefix = h('input', { ...PLAIN_INPUT, placeholder: 'all keys' })
  const target = h('input', { ...PLAIN_INPUT, placeholder: 'unchanged' })
  const encoding = h(
    'select',
    {},
    ...JSON_ENCODINGS.map((value) => h('option', { value }, ENCODING_NAMES[value])),
  )
  const state = h('p', { class: 'note', role: 'status' })
  const result = h('div')
  const previewButton = h('button', { class: 'primary' }, 'Preview')
  const setStatus = (text: string): void => {
    if (state.textContent !== text) state.replaceChildren(text)
  }
  /** Aborts the preview in progress: a large snapshot takes minutes. */
  const nextSignal = signalSequence(signal)

  /** Shows an error in place of the result. */
  const showFailure = (error: unknown): void => {
    if (signal.aborted || isAborted(error)) return
    setStatus('')
    // Browsers read a file only as it was when it was chosen.
    const isOutdated =
      error instanceof DOMException && /^Not(Readable|Found)Error$/.test(error.name)
    if (isOutdated) file.value = ''
    result.replaceChildren(failureBox(isOutdated ? FILE_CHANGED : error))
  }
  const showPlan = async (): Promise<void> => {
    result.replaceChildren()
    const [chosen] = file.files ?? []
    if (chosen === undefined) return
    const until = nextSignal()
    const from = keyOfName(prefix.value)
    const { entries, notes } = await readChosen(chosen, {
      prefix: from,
      encoding: encoding.value as JsonEncoding,
      signal: until,
      setStatus,
    })
    const to = target.value === '' ? from : keyOfName(target.value)
    const wanted = movedEntries(entries, { prefix: from, target: to })
    const onProgress = (done: number): void =>
      setStatus(`${countText(done)} of ${countOf(wanted.length, 'key')} compared…`)
    const calls = new RepeatingCalls(page.calls)
    const plan = await planImport(wanted, { calls, signal: until, onProgress })
    until.throwIfAborted()
    setStatus(`${summaryOf(plan, entries.length - wanted.length)} Compared at ${timeText()}.`)
    result.replaceChildren(...[...notes, ...sizeNotes(plan)].map((note) => warning(note)))
    if (plan.changes.length === 0) {
      const isAbsent = wanted.length === 0 && from !== ''
      result.append(
        emptyBox(isAbsent ? 'No key in the file has this prefix.' : 'There is nothing to write.'),
      )
      return
    }
    const write = button(
      `Write ${countOf(plan.changes.length, 'key')}`,
      async () => {
        startJob(page, importJob(chosen.name, plan, to))
        discardPlan()
      },
      { class: 'primary' },
    )
    result.append(bar(write), ...changesTable(plan))
  }
  const submit = (): unknown => showPlan().catch(showFailure)
  // The plan is stale once a field changes.
  const discardPlan = (): void => {
    nextSignal()
    setStatus('')
    result.replaceChildren()
  }
  const form = h(
    'form',
    { submit, change: discardPlan },
    bar(labelled('File', file), labelled('JSON encoding', encoding)),
    bar(labelled('Only keys with prefix', prefix), labelled('New prefix', target), previewButton),
  )
  const about =
    'Choose a snapshot, a CSV file with the columns key and value, a YAML file from “etcdctl export”, or a JSON file from the console, “etcdctl get -w json” or “consul kv export”. Nothing is written until you confirm the preview. Leases are not imported.'
  return {
    element: h('div', {}, h('h1', {}, 'Import keys'), paragraph(about), form, state, result),
    show({ prefix: given = '' }) {
      document.title = 'Import – etcd'
      prefix.value = shownName(given)
    },
  }
}

function importJob(fileName: string, plan: ImportPlan, prefix: ByteString): Job {
  const [{ length }, { hash }] = [plan.changes, location]
  return {
    title: `Import ${fileName}`,
    async run(job) {
      const keys = plan.changes.map(({ key }) => key).sort()
      const range = { key: keys[0] ?? '', end: keyAfter(keys.at(-1) ?? '') }
      await runImport(plan, bulkOptions(job, length, 'written', [range]))
      return [`${countOf(length, 'key')} written.`, ...sizeNotes(plan)].join(' ')
    },
    nextSteps: (isComplete) => [
      !isComplete && ['Import the file again to finish', hash],
      ['Show the keys', writeAddress('keys', { prefix })],
    ],
  }
}

const sizeNotes = ({ tooLarge }: ImportPlan): string[] =>
  tooLarge.length === 0
    ? []
    : [
        `${countOf(tooLarge.length, 'key is', 'keys are')} left out: ${keyListText(tooLarge)}. ` +
          'A value of that size exceeds --max-request-bytes, or the limit of a reverse proxy.',
      ]

interface ReadOptions {
  readonly prefix: ByteString
  readonly encoding: JsonEncoding
  readonly signal: AbortSignal
  readonly setStatus: (text: string) => void
}

/** Reads a file of any supported format. From a snapshot, reads only the keys with the prefix. */
async function readChosen(file: File, options: ReadOptions): Promise<ImportFile> {
  const { prefix, encoding, signal, setStatus } = options
  setStatus('Reading the file…')
  if (await isMeantAsSnapshot(file)) {
    return readSnapshotKeys(file, {
      prefix,
      signal,
      bytesMax: IMPORT_BYTES_MAX,
      onProgress: (step, share) => setStatus(`${STEP_NAMES[step]}: ${Math.floor(share * 100)} %…`),
    })
  }
  if (file.size > IMPORT_BYTES_MAX) {
    throw new Error(`The file is larger than ${sizeText(IMPORT_BYTES_MAX)}. Split it.`)
  }
  const text = decodeTextFile(new Uint8Array(await file.arrayBuffer()))
  const editor = await import('../../editor/editor.js').catch(() => undefined)
  return readImport(text, encoding, () => {
    if (editor === undefined)
      throw new Error('The YAML parser could not be loaded. Reload the page.')
    return editor.yamlParser
  })
}

function summaryOf({ created, changed, same }: ImportPlan, leftOut: number): string {
  const parts = [
    `${countText(created)} new`,
    `${countText(changed)} changed`,
    `${countText(same)} unchanged`,
  ]
  if (leftOut > 0) parts.push(`${countText(leftOut)} outside the prefix`)
  return `${parts.join(', ')}.`
}

function changesTable({ shown, changes }: ImportPlan): HTMLElement[] {
  const rows = shown.map(({ key, before, after }: ShownChange) =>
    row(
      h('span', { class: 'code' }, shownName(key)),
      h('span', { class: 'mark' }, before === undefined ? 'new' : 'changed'),
      before === undefined ? '' : preview(before),
      preview(after),
    ),
  )
  const rest = changes.length - shown.length
  return [
    table('Changes', ['Key', 'Change', 'Old value', 'New value'], rows),
    ...(rest > 0 ? [h('p', { class: 'rest' }, `And ${countOf(rest, 'more key')}.`)] : []),
  ]
}

function preview(value: ByteString): HTMLElement {
  const size = value.length > PREVIEW_BYTES ? ` (${sizeText(value.length)})` : ''
  return h('span', { class: 'code preview' }, valuePreview(value), size)
}
