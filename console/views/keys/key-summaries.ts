import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { sizeText } from '../../data/format-numbers.js'
import { type KeySummary, summaryOf } from '../../data/keys/key-summary.js'
import type { KeyReader } from '../../member/key-reader.js'
import { h, present } from '../../page/elements.js'
import { arePreviewsShown, onPreviewsToggled } from '../../page/preview-switch.js'

/** A value may have megabytes, so few are read at a time. */
const KEYS_PER_REQUEST = 10

interface Row {
  readonly key: ByteString
  readonly line: HTMLElement
}

/** Adds the value preview, size and lease to the rows of a key list. Reads only visible rows. */
export class KeySummaries {
  readonly #reader: KeyReader
  readonly #rows = new WeakMap<Element, Row>()
  /** The visible rows that have no summary yet. */
  readonly #waiting = new Set<Element>()
  readonly #observer = new IntersectionObserver((changes) => this.#onVisibility(changes))
  #isReading = false

  constructor(reader: KeyReader, signal: AbortSignal) {
    this.#reader = reader
    signal.addEventListener('abort', () => {
      this.#observer.disconnect()
      this.#waiting.clear()
    })
  }

  /** The list item for the link to a key. */
  item(key: ByteString, link: HTMLElement): HTMLElement {
    // Screen readers get the summary as the description of the link.
    const line = h('div', { class: 'key-summary', 'aria-hidden': 'true' })
    const item = h('li', { class: 'key-row', role: 'none' }, link, line)
    this.#rows.set(item, { key, line })
    this.#observer.observe(item)
    return item
  }

  /** Reads the summary of an item again, once it is visible. */
  refresh(item: Element): void {
    this.#observer.unobserve(item)
    this.#observer.observe(item)
  }

  #onVisibility(changes: readonly IntersectionObserverEntry[]): void {
    for (const { target, isIntersecting } of changes) {
      if (isIntersecting) this.#waiting.add(target)
      else this.#waiting.delete(target)
    }
    if (!this.#isReading) void this.#read()
  }

  async #read(): Promise<void> {
    this.#isReading = true
    while (this.#waiting.size > 0) {
      const items = [...this.#waiting].slice(0, KEYS_PER_REQUEST)
      for (const item of items) {
        this.#waiting.delete(item)
        this.#observer.unobserve(item)
      }
      const rows = items.flatMap((item) => this.#rows.get(item) ?? [])
      const entries = await this.#reader.getAll(rows.map(({ key }) => key)).catch(() => undefined)
      for (const [at, row] of rows.entries()) {
        const entry = entries?.[at]
        if (entry !== undefined) show(row, summaryOf(entry))
        else row.line.replaceChildren(entries === undefined ? '(could not be read)' : '(deleted)')
      }
    }
    this.#isReading = false
  }
}

/** The last digits tell leases apart, and leave space for the preview. */
const shortId = (id: string): string => (id.length > 4 ? `…${id.slice(-4)}` : id)

function show({ line }: Row, { preview, valueBytes, lease }: KeySummary): void {
  const parts = present([
    h('span', { class: 'preview' }, preview),
    lease !== undefined && h('span', { class: 'lease' }, `lease ${shortId(lease)}`),
    h('span', {}, sizeText(valueBytes)),
  ])
  line.replaceChildren(...parts)
  describe(line)
}

/** Copies the visible parts of a summary to the description of the link before it. */
function describe(line: Element): void {
  const parts = [...line.children].filter((part) => arePreviewsShown() || !part.matches('.preview'))
  const text = parts.map((part) => part.textContent).join(', ')
  line.previousElementSibling?.setAttribute('aria-description', text)
}

onPreviewsToggled(() => {
  for (const line of document.querySelectorAll('.key-summary')) describe(line)
})
