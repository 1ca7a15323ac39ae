import { fromBase64, toText } from '../../../src/base/bytes/byte-string.js'
import { countOf, countText } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import { sizeText, timeText } from '../../data/format-numbers.js'
import { valuePreview } from '../../data/keys/key-summary.js'
import { shownName } from '../../data/keys/shown-name.js'
import type { WatchEvent } from '../../member/messages.js'
import { h, link, row, table, withColumnNames } from '../../page/elements.js'

/** Older events are dropped beyond this limit. */
const EVENTS_MAX = 500
/** Beyond this limit, a new gap extends the last one. */
const GAPS_MAX = 10
const COLUMNS = ['Time', 'Change', 'Key', 'Revision', 'Value']

/**
 * Lists events, newest first, and says which events are missing. Events that arrive during a pause
 * are shown when it ends.
 */
export class EventList {
  readonly element: HTMLElement
  readonly #body: HTMLElement
  readonly #gapNotice = h('p', { class: 'state weak', role: 'alert', hidden: true })
  readonly #dropNotice = h('p', { class: 'note', hidden: true })
  #gaps: (readonly [first: number, last: number])[] = []
  #pending: HTMLElement[] = []
  #receivedCount = 0
  #isPaused = false
  #isScheduled = false

  constructor() {
    const frame = table('Changes', COLUMNS, [])
    this.#body = frame.querySelector('tbody') ?? frame
    this.element = h('div', {}, this.#gapNotice, this.#dropNotice, frame)
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  set isPaused(isPaused: boolean) {
    this.#isPaused = isPaused
    this.#drawSoon()
  }

  /** Events up to the revision `replayedUpTo` happened earlier, at a time that is not recorded. */
  add(events: readonly WatchEvent[], replayedUpTo: number): void {
    const now = timeText()
    for (const event of events.slice(-EVENTS_MAX)) {
      const time = Number(event.kv.mod_revision) <= replayedUpTo ? 'earlier' : now
      this.#pending.unshift(withColumnNames(eventRow(event, time), COLUMNS))
    }
    this.#pending.length = Math.min(this.#pending.length, EVENTS_MAX)
    this.#receivedCount += events.length
    this.#drawSoon()
  }

  /** Reports, until `clear`, that the events of these revisions are lost to a compaction. */
  addGap(first: number, last: number): void {
    const extended = this.#gaps.length === GAPS_MAX ? this.#gaps.pop() : undefined
    this.#gaps.push([extended?.[0] ?? first, last])
    const ranges = this.#gaps.map((gap) =>
      [...new Set(gap)].map((at) => countText(at)).join(' to '),
    )
    this.#gapNotice.textContent = `Events may be missing, because these revisions were compacted before the watch received them: ${ranges.join('; ')}.`
    this.#gapNotice.hidden = false
  }

  clear(): void {
    this.#gaps = []
    this.#pending = []
    this.#receivedCount = 0
    this.#body.replaceChildren()
    this.#gapNotice.hidden = true
    this.#dropNotice.hidden = true
  }

  /** Renders at most once per frame, however fast events arrive. */
  #drawSoon(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    requestAnimationFrame(() => {
      this.#isScheduled = false
      if (this.#isPaused) return
      this.#body.prepend(...this.#pending)
      this.#pending = []
      while (this.#body.childElementCount > EVENTS_MAX) this.#body.lastElementChild?.remove()
      this.#dropNotice.hidden = this.#receivedCount <= EVENTS_MAX
      this.#dropNotice.textContent = `Only the latest ${EVENTS_MAX} of ${countOf(this.#receivedCount, 'event')} are kept.`
    })
  }
}

function eventRow({ type, kv }: WatchEvent, time: string): HTMLElement {
  const key = fromBase64(kv.key)
  const value = fromBase64(kv.value)
  const isDeleted = type === 'DELETE'
  const preview = valuePreview(value)
  const address = writeAddress('keys', { key, rev: kv.mod_revision })
  const all = link(`show all ${sizeText(value.length)}`, address)
  const isCreated = kv.create_revision === kv.mod_revision
  const change = isDeleted ? 'deleted' : isCreated ? 'created' : 'changed'
  return row(
    time,
    h('span', { class: isDeleted ? 'mark bad' : 'mark' }, change),
    link(shownName(key), writeAddress('keys', { key }), { class: 'code' }),
    countText(kv.mod_revision),
    isDeleted
      ? ''
      : [
          h('span', { class: 'code preview' }, preview),
          ' ',
          preview === toText(value) || value === '' ? '' : all,
        ],
  )
}
