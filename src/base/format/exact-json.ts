/** Parses JSON whose 64-bit integers must keep all their bits, such as members and their ids. */
import { JSON_DEPTH_MAX, JsonReader } from './json-reader.js'

/** Parsed JSON. Integers are bigints; other numbers are numbers. */
export type ExactJson =
  | null
  | boolean
  | string
  | number
  | bigint
  | readonly ExactJson[]
  | ReadonlyMap<string, ExactJson>

/** Values in a client's request. Each can take a hundred times the memory of its text. */
const REQUEST_VALUES_MAX = 50_000

const encoder = new TextEncoder()

/**
 * Returns `undefined` if the text is not JSON or nests too deeply. As in Go, a byte that is not
 * UTF-8 becomes U+FFFD.
 */
export const parseExactJson = (text: string): ExactJson | undefined =>
  tryParse(encoder.encode(text), (json) => {
    const value = readValue(json, { valuesLeft: Number.POSITIVE_INFINITY })
    json.end()
    return value
  })

/**
 * Like `parseExactJson`, for a request body: parses only the first value and ignores the rest. The
 * result is also `undefined` if it contains more than REQUEST_VALUES_MAX values.
 */
export const parseFirstExactJson = (body: string | Uint8Array): ExactJson | undefined =>
  tryParse(typeof body === 'string' ? encoder.encode(body) : body, (json) =>
    readValue(json, { valuesLeft: REQUEST_VALUES_MAX }),
  )

function tryParse(bytes: Uint8Array, read: (json: JsonReader) => ExactJson): ExactJson | undefined {
  try {
    return read(new JsonReader([bytes]))
  } catch (thrown) {
    if (thrown instanceof SyntaxError) return undefined
    throw thrown
  }
}

function readValue(json: JsonReader, budget: { valuesLeft: number }, depth = 0): ExactJson {
  if (depth > JSON_DEPTH_MAX) throw new SyntaxError('the JSON is nested too deeply')
  if (--budget.valuesLeft < 0) throw new SyntaxError('the JSON has too many values')
  if (json.enterList()) {
    const list: ExactJson[] = []
    while (json.hasItem()) list.push(readValue(json, budget, depth + 1))
    return list
  }
  if (!json.enterObject()) return json.exactScalar()
  const members = new Map<string, ExactJson>()
  for (let name = json.nextName(); name !== undefined; name = json.nextName())
    members.set(name, readValue(json, budget, depth + 1))
  return members
}
