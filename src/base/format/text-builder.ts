/**
 * Parts are joined after this many, so that V8 frees them while they are in the young generation.
 */
const PARTS_MAX = 4096

/**
 * Builds a string from any number of small parts. With `+=` or `replace`, V8 keeps 30 bytes or more
 * for each part, so a request that is full of escapes would take many times its size.
 */
export class TextBuilder {
  #text = ''
  readonly #parts: string[] = []

  add(part: string): void {
    if (this.#parts.push(part) === PARTS_MAX) this.#text += this.#parts.splice(0).join('')
  }

  /** All parts so far, in order. */
  text(): string {
    return this.#text + this.#parts.join('')
  }
}

/** Like `text.replace`, for a client's text of any length. `pattern` must be global. */
export function replaceEach(
  text: string,
  pattern: RegExp,
  replace: (found: string) => string,
): string {
  if (text.length <= PARTS_MAX) return text.replace(pattern, replace)
  const out = new TextBuilder()
  let copied = 0
  for (const { 0: found, index } of text.matchAll(pattern)) {
    out.add(text.slice(copied, index) + replace(found))
    copied = index + found.length
  }
  return out.text() + text.slice(copied)
}
