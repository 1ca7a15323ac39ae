import { Quoter } from '../../base/format/go-json.js'
import { KEYS_NAMESPACE } from '../../base/v2/paths.js'
import { eventParts, type V2Event } from '../../core/v2store/event.js'
import type { SteppedJson } from './listing-response.js'

/** The total length of an event's values. */
export const valueLengthOf = ({ node, prevNode }: V2Event): number =>
  (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0)

/** The JSON of an event with long values, produced in steps. As in etcd, it omits `refresh`. */
export class EventText implements SteppedJson {
  readonly walkBytes = 0
  readonly valueLength: number
  isEnd = false
  readonly #quoter = new Quoter()
  readonly #parts: Iterator<string, void>

  constructor(event: V2Event) {
    this.valueLength = valueLengthOf(event)
    const style = { prefix: KEYS_NAMESPACE, quoter: this.#quoter }
    this.#parts = eventParts({ ...event, refresh: false }, style)
  }

  get isAscii(): boolean {
    return this.#quoter.isAscii
  }

  next(lengthMin: number): string {
    let text = ''
    while (text.length < lengthMin && !this.isEnd) {
      const part = this.#parts.next()
      if (part.done === true) this.isEnd = true
      else text += part.value
    }
    return text
  }

  // An event never changes, and is not registered with the store.
  preserve(): void {}
  close(): void {}
}
