import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { keyOfName, nameOfKey } from '../../../src/base/format/key-name.js'
import { writeAddress } from '../../data/address.js'
import { sizeText } from '../../data/format-numbers.js'
import { type FolderUsage, SpaceUsage } from '../../data/keys/space-usage.js'
import type { StatusResponse } from '../../member/messages.js'
import { readSpace } from '../../member/overview-reader.js'
import { button, type Child, h, labelled, link, row, table } from '../../page/elements.js'
import { failureBox, isAborted, type Page, type View, type ViewOptions } from '../../page/view.js'

const ROWS_MAX = 100

/** Space usage by folder. It is counted only on request. */
export function createSpaceView({ page, signal }: ViewOptions): View {
  const plain = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }
  const field = h('input', { ...plain, id: 'prefix', type: 'search', placeholder: 'all keys' })
  const submit = (event: Event): void => {
    event.preventDefault()
    page.go(countingAddress(keyOfName(field.value)))
  }
  const region = h('div')
  let running = new AbortController()
  signal.addEventListener('abort', () => running.abort())
  const form = h(
    'form',
    { class: 'bar', submit },
    labelled('Prefix', field),
    h('button', { class: 'primary' }, 'Count'),
  )
  const note =
    'Counts the current keys and their values. Older versions also use space until they are compacted.'
  return {
    element: h('div', {}, h('h1', {}, 'Space'), h('p', { class: 'note' }, note), form, region),
    show({ prefix = '', on }) {
      field.value = nameOfKey(prefix)
      running.abort()
      running = new AbortController()
      region.replaceChildren()
      if (on !== undefined) void count({ page, region, prefix, running })
    },
  }
}

const countingAddress = (prefix: ByteString): string => writeAddress('space', { prefix, on: '1' })

interface Counting {
  readonly page: Page
  readonly region: HTMLElement
  readonly prefix: ByteString
  readonly running: AbortController
}

async function count({ page, region, prefix, running }: Counting): Promise<void> {
  const { calls } = page
  const { signal } = running
  const sum = new SpaceUsage(prefix)
  const progress = h('span', { role: 'status' }, 'Counting…')
  const stop = button('Stop', () => {
    running.abort()
    finish('Stopped, so the result is incomplete. ')
  })
  const result = h('div')
  const finish = (text: string): void => {
    progress.textContent = `${text}${totalText(sum)}`
    stop.remove()
    result.replaceChildren(...resultOf(sum, prefix))
  }
  region.replaceChildren(h('div', { class: 'bar' }, progress, stop), result)
  try {
    for await (const parts of readSpace(calls, prefix, signal)) {
      if (signal.aborted) return
      sum.add(parts)
      progress.textContent = `Counting… ${totalText(sum)}`
      result.replaceChildren(...resultOf(sum, prefix))
    }
    if (signal.aborted) return
    finish('')
    if (prefix !== '') return
    const { dbSizeInUse = '0' } = await calls.call<StatusResponse>('maintenance/status', {}, signal)
    progress.append(` The database has ${sizeText(Number(dbSizeInUse))} in use.`)
  } catch (error) {
    if (signal.aborted || isAborted(error)) return
    const again = (): void => void count({ page, region, prefix, running })
    region.replaceChildren(failureBox(error, again))
  }
}

const totalText = ({ total }: SpaceUsage): string =>
  `${countOf(total.keys, 'key')} ${total.keys === 1 ? 'uses' : 'use'} ${sizeText(total.bytes)}.`

function resultOf(sum: SpaceUsage, prefix: ByteString): HTMLElement[] {
  const { total } = sum
  if (total.keys === 0) return []
  const { parts, rest } = sum.largest(ROWS_MAX)
  const cells = (
    name: Child,
    { keys, bytes }: Pick<FolderUsage, 'keys' | 'bytes'>,
  ): HTMLElement => {
    const share = `${((bytes / total.bytes) * 100).toFixed(1)} %`
    const bar = h('meter', { value: bytes / total.bytes, 'aria-hidden': 'true' })
    return row(name, countText(keys), sizeText(bytes), [bar, share])
  }
  const rows = parts.map((part) => cells(nameOfPart(part.prefix, prefix), part))
  if (rest.folders > 0)
    rows.push(cells(countOf(rest.folders, 'smaller prefix', 'smaller prefixes'), rest))
  return [table('Space by prefix', ['Prefix', 'Keys', 'Size', 'Share'], rows)]
}

/** A link that drills down into a folder. Keys outside any folder get no link. */
function nameOfPart(part: ByteString, prefix: ByteString): HTMLElement {
  if (part === prefix) return h('span', {}, '(other keys)')
  return link(nameOfKey(part), countingAddress(part), { class: 'code' })
}
