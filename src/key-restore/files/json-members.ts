/** A member of a JSON object or an element of an array, as written in the source. */
export interface JsonMember {
  /** Undefined in an array. */
  readonly name: string | undefined
  readonly source: string
  /** The position of `source` in the text. */
  readonly offset: number
}

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/g

/**
 * Splits a valid JSON object or array into the source text of its members. Unlike `JSON.parse`,
 * this keeps the digits of numbers such as 1.10 and 2^63, and members with duplicate names.
 */
export function jsonMembers(text: string): JsonMember[] {
  const members: JsonMember[] = []
  let name: string | undefined
  let [depth, start] = [0, 0]
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (token === '{' || token === '[') {
      if (++depth === 1) start = index + 1
      continue
    }
    const isClosing = token === '}' || token === ']'
    if (depth === 1 && (isClosing || token === ',' || token === ':')) {
      const source = text.slice(start, index).trim()
      if (token === ':') name = JSON.parse(source) as string
      else if (source !== '') members.push({ name, source, offset: text.indexOf(source, start) })
      start = index + 1
    }
    if (isClosing) depth--
  }
  return members
}
