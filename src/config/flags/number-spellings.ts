import {
  type IntegerRange,
  type Parsed,
  parseDurationMs,
  parseInteger,
  value,
} from '../../cli/go-value.js'

/** The unit of an integer flag, which users may write as a suffix. */
export type NumberUnit = 'bytes' | 'ms' | 's'

const BINARY: Readonly<Record<string, number>> = { K: 2 ** 10, M: 2 ** 20, G: 2 ** 30, T: 2 ** 40 }

/** The number if the text is unambiguous; otherwise undefined. */
function onlyMeaning(text: string, unit: NumberUnit | undefined): number | undefined {
  // Templates print large numbers like this: 8.589934592e+09.
  if (/^\d+(?:\.\d+)?e\+\d\d$/.test(text)) return Number(text)
  if (unit === undefined) return undefined
  if (unit === 'bytes') {
    const [, digits, prefix = ''] = /^(\d+) ?([KMGT])i(?:B|b)?$/i.exec(text) ?? []
    return digits === undefined ? undefined : Number(digits) * (BINARY[prefix.toUpperCase()] ?? 0)
  }
  const duration = parseDurationMs(text)
  if (duration.kind === 'refused') return undefined
  return unit === 'ms' ? duration.value : duration.value / 1000
}

/**
 * Parses an integer as Go does, and also accepts unambiguous alternatives: `8GiB` or
 * `8.589934592e+09` for bytes, `1s` for 1000 ms.
 */
export function parseCount(
  text: string,
  range: IntegerRange,
  unit: NumberUnit | undefined,
): Parsed<number> {
  const read = parseInteger(text, range)
  if (read.kind === 'value') return read
  const meant = onlyMeaning(text, unit)
  const isExact = meant !== undefined && Number.isSafeInteger(meant) && meant <= Number(range.max)
  return isExact ? value(meant) : read
}

const DECIMAL: Readonly<Record<string, number>> = { K: 1e3, M: 1e6, G: 1e9, T: 1e12 }

/** A hint on how to write a rejected number; undefined if the text does not resemble a number. */
export function spellingOf(text: string, unit: NumberUnit | undefined): string | undefined {
  const plain = text.replace(/[ ,'.](?=\d{3}(?!\d))/g, '')
  if (plain !== text && /^\d+$/.test(plain)) return `write ${plain}`
  const [, digits = '', prefix = ''] = /^(\d+) ?([KMGT])B?$/i.exec(text) ?? []
  const letter = prefix.toUpperCase()
  const [decimal, binary] = [DECIMAL[letter], BINARY[letter]].map((one = 0) => one * Number(digits))
  if (prefix === '') return undefined
  if (unit !== 'bytes') return `write ${decimal}`
  return `write ${digits}${letter}iB, which is ${binary} bytes, or ${decimal}`
}
