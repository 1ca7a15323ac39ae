import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { keyOfName } from '../../../src/base/format/key-name.js'
import { writeAddress } from '../../data/address.js'
import { sizeText } from '../../data/format-numbers.js'
import { shownName } from '../../data/keys/shown-name.js'
import { type FolderUsage, SpaceUsage } from '../../data/keys/space-usage.js'
import type { StatusResponse } from '../../member/messages.js'
import { readSpace } from '../../member/overview-reader.js'
import {
  button,
  type Child,
  h,
  labelled,
  link,
  PLAIN_INPUT,
  row,
  table,
} from '../../page/elements.js'
import { liveKeys } from '../../page/live.js'
import { patch } from '../../page/patch.js'
import type { View, ViewOptions } from '../../page/view.js'
import { signalSequence } from '../../page/view.js'

const ROWS_MAX = 100

/** Space usage by folder. It is counted only on request. */
export function createSpaceView({ page, signal }: ViewOptions): View {
  const field = h('input', {
    ...PLAIN_INPUT,
    id: 'prefix',
    type: 'search',
    placeholder: 'all keys',
  })
  const submit = (): unknown => page.go(countingAddress(keyOfName(field.value)))
  const region = h('div')
  const nextSignal = signalSequence(signal)
  const form = h(
    'form',
    { class: 'bar', submit },
    labelled('Prefix', field),
    h('button', { class: 'primary' }, 'Count'),
  )
  const note =
    'Counts the current keys and their values, with up to 50 bytes of metadata for each key, which the quota also counts. Older versions also use space until they are compacted.'
  return {
    element: h('div', {}, h('h1', {}, 'Space'), h('p', { class: 'note' }, note), form, region),
    show({ prefix = '', on }) {
      field.value = shownName(prefix)
      const until = nextSignal()
      region.replaceChildren(
        on === undefined ? '' : counting({ page, signal: until }, prefix, nextSignal),
      )
    },
  }
}

const countingAddress = (prefix: ByteString): string => writeAddress('space', { prefix, on: '1' })

/** Counts until `abort` is called. Only the first count shows its progress. */
function counting(
  { page, signal }: ViewOptions,
  prefix: ByteString,
  abort: () => void,
): HTMLElement {
  const { calls } = page
  const region = h('div')
  let isFirst = true
  const scan = async (): Promise<Child[]> => {
    const sum = new SpaceUsage(prefix)
    const content = (text: string, stopButton?: HTMLElement): Child[] => [
      h('div', { class: 'bar' }, h('span', { role: 'status' }, text), stopButton),
      ...resultOf(sum, prefix),
    ]
    const stop = (): void => {
      abort()
      region.removeAttribute('aria-busy')
      patch(region, content(`Stopped, so the result is incomplete. ${totalText(sum)}`))
    }
    const showProgress = (): void => {
      if (isFirst) patch(region, content(`Counting… ${totalText(sum)}`, button('Stop', stop)))
    }
    showProgress()
    for await (const parts of readSpace(calls, prefix, signal)) {
      signal.throwIfAborted()
      sum.add(parts)
      showProgress()
    }
    isFirst = false
    if (prefix !== '') return content(totalText(sum))
    const { dbSizeInUse = '0' } = await calls.call<StatusResponse>('maintenance/status', {}, signal)
    return content(`${totalText(sum)} The database has ${sizeText(Number(dbSizeInUse))} in use.`)
  }
  liveKeys({ page, signal, region, prefix, isSerializable: true, scan })
  return region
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
  return link(shownName(part), countingAddress(part), { class: 'code' })
}
