/** The arguments that `history` and `restore` share. */
import { bytesFromLatin1, latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { keyText } from '../../../../base/format/key-text.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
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

/** Rejects the flags for backups without `--from`. */
export function checkBackupFlags({ flags }: Session): void {
  if (flags.isGiven('from') && flags.text('from') === '') throw badArguments('--from is empty')
  const given = ['identity-file', 'skip-hash-check'].find((one) => flags.isGiven(one))
  if (!flags.isGiven('from') && given !== undefined)
    throw badArguments(`--${given} requires --from`)
}

export const compacted = (revision: number): CommandFailure =>
  new CommandFailure(
    `revision ${revision} has been compacted: add --from with a backup location, or with a ` +
      'snapshot file from before the compaction',
  )

export const futureRevision = (revision: number, newest: number): CommandFailure =>
  new CommandFailure(`revision ${revision} is a future revision: the newest is ${newest}`)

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
export function shownKey({ flags }: Session, key: string): string {
  if (!flags.isOn('hex')) return keyText(bytesFromLatin1(key), SHOWN_KEY_LENGTH_MAX)
  return Buffer.from(key, 'latin1').toString('hex').replace(/../g, '\\x$&')
}

/** `1 key`, `2 keys`. */
export const keysText = (count: number): string => `${count} ${count === 1 ? 'key' : 'keys'}`
