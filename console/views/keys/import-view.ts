import { type ByteString, toText, truncateUtf8 } from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { keyListText, keyOfName, nameOfKey } from '../../../src/base/format/key-name.js'
import { decodeTextFile } from '../../../src/key-restore/files/file-text.js'
import { movedEntries, readImport } from '../../../src/key-restore/files/import-entries.js'
import { IMPORT_BYTES_MAX, type ImportFile } from '../../../src/key-restore/files/import-file.js'
import { JSON_ENCODINGS, type JsonEncoding } from '../../../src/key-restore/files/import-json.js'
import { writeAddress } from '../../data/address.js'
import { sizeText } from '../../data/format-numbers.js'
import { readKubernetes } from '../../data/kubernetes/kubernetes-object.js'
import { type Job, jobsOf } from '../../jobs/job-list.js'
import {
  type ImportPlan,
  planImport,
  runImport,
  type ShownChange,
} from '../../member/bulk/key-import.js'
import { RepeatingCalls } from '../../member/lost-response.js'
import { button, h, labelled, link, row, table } from '../../page/elements.js'
import { emptyBox, failureBox, isAborted, type View, type ViewOptions } from '../../page/view.js'
import { isMeantAsSnapshot, readSnapshotKeys } from '../../snapshot/snapshot-keys.js'

const PREVIEW_BYTES = 200
const STEP_NAMES = { checking: 'Checking the snapshot', reading: 'Reading its keys' } as const
const ENCODING_NAMES: Readonly<Record<JsonEncoding, string>> = {
  file: 'detect',
  text: 'text',
  base64: 'base64',
}

/** Imports the keys of a file after a preview of the changes. */
export function createImportView(options: ViewOptions): View {
  const { page, signal } = options
  const plain = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }
  const file = h('input', { type: 'file', required: true })
  const prefix = h('input', { ...plain, placeholder: 'all keys' })
  const target = h('input', { ...plain, placeholder: 'unchanged' })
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
  let previewing = new AbortController()

  /** Shows an error in place of the result. */
  const showFailure = (error: unknown): void => {
    if (signal.aborted || isAborted(error)) return
    setStatus('')
    result.replaceChildren(failureBox(error))
  }
  const showPlan = async (): Promise<void> => {
    result.replaceChildren()
    const [chosen] = file.files ?? []
    if (chosen === undefined) return
    previewing.abort()
    previewing = new AbortController()
    const until = AbortSignal.any([signal, previewing.signal])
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
    setStatus(summaryOf(plan, entries.length - wanted.length))
    result.replaceChildren(
      ...[...notes, ...sizeNotes(plan)].map((note) => h('p', { class: 'state weak' }, note)),
    )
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
        jobsOf(page).start(importJob(chosen.name, plan, to))
        discardPlan()
      },
      { class: 'primary' },
    )
    result.append(h('div', { class: 'bar' }, write), ...changesTable(plan))
  }
  const submit = (event: Event): void => {
    event.preventDefault()
    showPlan().catch(showFailure)
  }
  // The plan is stale once a field changes.
  const discardPlan = (): void => {
    previewing.abort()
    setStatus('')
    result.replaceChildren()
  }
  const form = h(
    'form',
    { submit, change: discardPlan },
    h('div', { class: 'bar' }, labelled('File', file), labelled('JSON encoding', encoding)),
    h(
      'div',
      { class: 'bar' },
      labelled('Only keys with prefix', prefix),
      labelled('New prefix', target),
      previewButton,
    ),
  )
  const about =
    'Choose a snapshot, a CSV file with the columns key and value, or a JSON file from the console, “etcdctl get -w json” or “consul kv export”. Nothing is written until you confirm the preview. Leases are not imported.'
  return {
    element: h('div', {}, h('h1', {}, 'Import keys'), h('p', {}, about), form, state, result),
    show({ prefix: given = '' }) {
      document.title = 'Import – etcd'
      prefix.value = nameOfKey(given)
    },
  }
}

function importJob(fileName: string, plan: ImportPlan, prefix: ByteString): Job {
  const { length } = plan.changes
  return {
    title: `Import ${fileName}`,
    writesKeys: true,
    async run({ calls, signal, progress }) {
      const onProgress = (done: number): void =>
        progress(`${countText(done)} of ${countOf(length, 'key')} written…`, done / length)
      await runImport(plan, { calls, signal, onProgress })
      return [`${countOf(length, 'key')} written.`, ...sizeNotes(plan)].join(' ')
    },
    nextSteps: (isComplete) => [
      !isComplete && h('span', { class: 'note' }, 'To finish, import the file again.'),
      link('Show the keys', writeAddress('keys', { prefix })),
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
  return readImport(decodeTextFile(new Uint8Array(await file.arrayBuffer())), encoding)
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
      h('span', { class: 'code' }, nameOfKey(key)),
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
  const object = readKubernetes(value)
  const start = toText(truncateUtf8(value, PREVIEW_BYTES))
  const size =
    value.length > PREVIEW_BYTES || start === undefined ? ` (${sizeText(value.length)})` : ''
  const text = object === undefined ? (start ?? 'binary') : `${object.kind} ${object.name}`
  return h('span', { class: 'code preview' }, `${text}${size}`)
}
