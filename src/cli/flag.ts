/** Flag declarations and values for etcd's tools: GNU-style syntax with Go's value formats. */
import { goDuration } from '../base/format/go-duration.js'
import { exhaustive, invariant } from '../base/invariant.js'
import { parseCsvList } from './csv-list.js'
import {
  goQuote,
  INT64,
  type IntegerRange,
  type Parsed,
  parseDurationMs,
  parseInteger,
  refused,
  UINT32,
  UINT64,
  value,
} from './go-value.js'

/** One flag of a command. */
export interface Flag {
  readonly name: string
  /** The shorthand, as in `-w`. The v2 commands have one with two letters, `-rw`. */
  readonly letter?: string
  /**
   * Durations are parsed to milliseconds. `strings` is a CSV list; `stringArray` collects one
   * string per occurrence of the flag.
   */
  readonly type:
    | 'bool'
    | 'duration'
    | 'int'
    | 'string'
    | 'stringArray'
    | 'strings'
    | 'uint'
    | 'uint32'
  /** The default in command-line syntax. */
  readonly default: string
  readonly help: string
  /** The command fails without this flag. */
  readonly isRequired?: boolean
  /** Works, but help does not show it. */
  readonly isHidden?: boolean
  /** What to use instead. The flag still works, but help does not show it. */
  readonly deprecated?: string
}

export type FlagValue = string | boolean | number | readonly string[]

const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...['1', 't', 'T', 'true', 'TRUE', 'True'].map((text) => [text, true] as const),
  ...['0', 'f', 'F', 'false', 'FALSE', 'False'].map((text) => [text, false] as const),
])

/** Clamps to the safe integer range. Real counts are far smaller, so the meaning is unchanged. */
export const toSafeInteger = (read: number | bigint): number =>
  Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number(read), Number.MAX_SAFE_INTEGER))

function parseNumber(text: string, range: IntegerRange): Parsed<number> {
  const read = parseInteger(text, range)
  if (read.kind === 'value') return value(toSafeInteger(read.value))
  const why = read.reason === 'parse error' ? 'invalid syntax' : read.reason
  const called = range.min < 0n ? 'ParseInt' : 'ParseUint'
  return refused(`strconv.${called}: parsing ${goQuote(text)}: ${why}`)
}

/** Drops empty items, such as after a trailing comma. etcd's tools fail on them later. */
function parseList(text: string): Parsed<readonly string[]> {
  const parsed = parseCsvList(text)
  if (parsed.kind === 'refused') return parsed
  return value(parsed.value.map((item) => item.trim()).filter((item) => item !== ''))
}

/** Parses a flag value. Error messages match Go's. */
export function parseFlagValue(type: Flag['type'], text: string): Parsed<FlagValue> {
  switch (type) {
    case 'bool': {
      const read = BOOLEANS.get(text)
      const why = `strconv.ParseBool: parsing ${goQuote(text)}: invalid syntax`
      return read === undefined ? refused(why) : value(read)
    }
    case 'duration':
      return parseDurationMs(text)
    case 'int':
      return parseNumber(text, INT64)
    case 'uint':
      return parseNumber(text, UINT64)
    case 'uint32':
      return parseNumber(text, UINT32)
    case 'string':
      return value(text)
    case 'stringArray':
      return value(text === '' ? [] : [text])
    case 'strings':
      return parseList(text)
    default:
      return exhaustive(type)
  }
}

/** The value of every flag of a command, given or default. */
export class FlagValues {
  readonly #values: Map<string, FlagValue>
  readonly #given = new Set<string>()

  /** Starts with the defaults. */
  constructor(flags: readonly Flag[]) {
    this.#values = new Map(
      flags.map(({ name, type, default: text }) => {
        const parsed = parseFlagValue(type, text)
        invariant(parsed.kind === 'value', 'a default value can be parsed', () => name)
        return [name, parsed.value]
      }),
    )
  }

  /** Sets a flag. The first value of a list replaces the default; later ones are appended. */
  give(name: string, given: FlagValue): void {
    const before = this.#given.has(name) ? this.#values.get(name) : undefined
    this.#given.add(name)
    const grown = Array.isArray(before) && Array.isArray(given) ? [...before, ...given] : given
    this.#values.set(name, grown)
  }

  /** Parses and sets a flag. Returns the reason if the value is invalid. */
  setText({ name, type }: Flag, text: string): string | undefined {
    const parsed = parseFlagValue(type, text)
    if (parsed.kind === 'refused') return parsed.reason
    this.give(name, parsed.value)
    return undefined
  }

  /** Whether the flag was given, as opposed to its default. */
  isGiven(name: string): boolean {
    return this.#given.has(name)
  }

  /** The parsed value, of any type. */
  valueOf(name: string): FlagValue {
    const found = this.#values.get(name)
    invariant(found !== undefined, 'the flag is declared', () => name)
    return found
  }

  /** The value of a flag of this type as Go prints it: `5s`, `[a,b]`. */
  shown(name: string, type: Flag['type']): string {
    const found = this.#values.get(name)
    if (type === 'duration') return goDuration(Number(found))
    return Array.isArray(found) ? `[${found.join(',')}]` : String(found)
  }

  text(name: string): string {
    const found = this.#values.get(name)
    invariant(typeof found === 'string', 'the flag is declared as a string', () => name)
    return found
  }

  isOn(name: string): boolean {
    const found = this.#values.get(name)
    invariant(typeof found === 'boolean', 'the flag is declared as a boolean', () => name)
    return found
  }

  number(name: string): number {
    const found = this.#values.get(name)
    invariant(typeof found === 'number', 'the flag is declared as a number', () => name)
    return found
  }

  list(name: string): readonly string[] {
    const found = this.#values.get(name)
    invariant(Array.isArray(found), 'the flag is declared as a list', () => name)
    return found
  }
}

/**
 * Creates a flag constructor for one type. The constructor takes the name with an optional
 * shorthand (`write-out, w`), the help text and the default.
 */
const flagsOf =
  <Preset extends string | number | boolean>(type: Flag['type'], none: Preset) =>
  (spelling: string, help: string, preset: Preset = none): Flag => {
    const [name = '', letter] = spelling.split(', ')
    const flag = { name, type, default: String(preset), help }
    return letter === undefined ? flag : { ...flag, letter }
  }

export const textFlag = flagsOf<string>('string', '')
export const switchFlag = flagsOf<boolean>('bool', false)
export const numberFlag = flagsOf<number>('int', 0)
export const countFlag = flagsOf<number>('uint', 0)
export const uint32Flag = flagsOf<number>('uint32', 0)
export const durationFlag = flagsOf<string>('duration', '0s')
export const listFlag = flagsOf<string>('strings', '')
export const textsFlag = flagsOf<string>('stringArray', '')
