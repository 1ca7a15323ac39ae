import { bytesFromText } from '../../../base/bytes/byte-text.js'
import { prefixEnd } from '../../../base/prefix-end.js'
import { badArguments } from '../../../cli/command-failure.js'
import type { FlagValues } from '../../../cli/flag.js'

export interface RangeArgument {
  readonly key: Uint8Array
  /** Empty for a single key; `\0` for all keys from `key` on. */
  readonly rangeEnd: Uint8Array
}

/** The smallest key. As a range end, it means unbounded. */
const LOWEST = new Uint8Array(1)
const ONE_KEY = new Uint8Array(0)

/** The keys of `KEY [END]` with `--prefix` and `--from-key`. */
export function keyRangeOf(
  flags: FlagValues,
  args: readonly string[],
  command: string,
): RangeArgument {
  const isPrefix = flags.isOn('prefix')
  const isFromKey = flags.isOn('from-key')
  const [first, end] = args
  if (first === undefined || (command === 'del' && args.length > 2)) {
    throw badArguments(
      `${command} command needs one argument as key and an optional argument as range_end`,
    )
  }
  if (isPrefix && isFromKey) {
    throw badArguments('`--prefix` and `--from-key` cannot be set at the same time, choose one')
  }
  const key = bytesFromText(first)
  if (end !== undefined) {
    if (!isPrefix && !isFromKey) return { key, rangeEnd: bytesFromText(end) }
    throw badArguments(
      'too many arguments, only accept one argument when `--prefix` or `--from-key` is set',
    )
  }
  if (!isPrefix && !isFromKey) return { key, rangeEnd: ONE_KEY }
  if (key.length === 0) return { key: LOWEST, rangeEnd: LOWEST }
  return { key, rangeEnd: isPrefix ? prefixEnd(key) : LOWEST }
}
