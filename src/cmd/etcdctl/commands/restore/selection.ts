/** The arguments that `history` and `restore` share. */
import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { keyText } from '../../../../base/format/key-text.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { unsupportedFormat } from '../../../../cli/output-format.js'
import { type KeyRange, rangeOfKey } from '../../../../key-restore/key-store.js'
import { keyRangeOf } from '../../arguments/key-range.js'
import type { Session } from '../../session/session.js'

const SHOWN_KEY_LENGTH_MAX = 200

/** The keys that the command line selects. */
export function selectedRange({ flags, args }: Session, command: string): KeyRange {
  if (args.length > 2)
    throw badArguments(`${command} command takes a key and an optional range_end`)
  const selected = keyRangeOf(flags, args, command)
  const [key, end] = [latin1FromBytes(selected.key), latin1FromBytes(selected.rangeEnd)]
  if (key === '') throw badArguments('the key is empty: to select all keys, add --prefix')
  if (end === '') return rangeOfKey(key)
  if (end !== '\0' && end <= key) throw badArguments('range_end must be greater than the key')
  return { key, end }
}

/** The value of `--rev`; undefined = not given. */
export function givenRevision({ flags }: Session): number | undefined {
  if (!flags.isGiven('rev')) return undefined
  if (flags.number('rev') === 0) throw badArguments('--rev must be at least 1')
  return flags.number('rev')
}

/** Whether the output is JSON. Throws for an unsupported format, before any work is done. */
export async function wantsJson(session: Session): Promise<boolean> {
  await session.settings()
  const { format } = session
  if (format !== 'simple' && format !== 'json') throw unsupportedFormat(format)
  return format === 'json'
}

/** A key on one line, without control characters. */
export function shownKey({ flags }: Session, key: Uint8Array): string {
  if (!flags.isOn('hex')) return keyText(key, SHOWN_KEY_LENGTH_MAX)
  return Buffer.from(key).toString('hex').replace(/../g, '\\x$&')
}

/** `1 key`, `2 keys`. */
export const keysText = (count: number): string => `${count} ${count === 1 ? 'key' : 'keys'}`
