/** Reads and checks the file of `etcdctl apply`. */
import { createReadStream } from 'node:fs'
import { createRequire } from 'node:module'
import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { failureText } from '../../../../base/failure-text.js'
import { nameOfKey } from '../../../../base/format/key-name.js'
import { visibleText } from '../../../../base/format/visible-text.js'
import { CommandFailure, EXIT, goFailure } from '../../../../cli/command-failure.js'
import { decodeTextFile } from '../../../../key-restore/files/file-text.js'
import { movedEntries, parseImport } from '../../../../key-restore/files/import-entries.js'
import { IMPORT_BYTES_MAX, type ParsedEntry } from '../../../../key-restore/files/import-file.js'
import type { Session } from '../../session/session.js'

/** The prefix of the keys in the file, and in the cluster. */
export interface Prefixes {
  readonly prefix: string
  readonly target: string
}

/** The keys of the file with the prefix `target`, in key order. Throws if the file is bad. */
export async function readWantedKeys(session: Session, prefixes: Prefixes): Promise<ParsedEntry[]> {
  const [path = ''] = session.args
  const bytes = path === '-' ? bytesFromText(await session.console.readAll()) : await bytesOf(path)
  try {
    if (bytes.length > IMPORT_BYTES_MAX)
      throw new Error('The file exceeds 256 MiB. Export smaller ranges, and apply each.')
    const text = decodeTextFile(bytes as Uint8Array<ArrayBuffer>)
    const loadYaml = () => createRequire(import.meta.url)('yaml')
    const { entries, notes, isPartial } = parseImport(text, 'file', loadYaml)
    if (isPartial === true && session.flags.isOn('prune'))
      throw new Error('The file lacks keys that --prune would delete. Was it made with --limit?')
    const sorted = entries.toSorted((a, b) => (a.key < b.key ? -1 : a.key === b.key ? 0 : 1))
    for (const [at, entry] of sorted.entries()) check(entry, sorted[at - 1], prefixes)
    for (const note of notes) session.console.err(`${note}\n`)
    return prefixes.prefix === prefixes.target ? sorted : movedEntries(sorted, prefixes)
  } catch (error) {
    const name = path === '-' ? 'standard input' : path
    throw new CommandFailure(visibleText(`${name}: ${failureText(error)}`), EXIT.invalidInput)
  }
}

/** Reads at most one byte more than the limit, also from a pipe. */
async function bytesOf(path: string): Promise<Uint8Array> {
  try {
    const options = { end: IMPORT_BYTES_MAX, highWaterMark: 1024 * 1024 }
    return Buffer.concat(await createReadStream(path, options).toArray())
  } catch (error) {
    throw goFailure('open', path, error)
  }
}

function check(entry: ParsedEntry, previous: ParsedEntry | undefined, prefixes: Prefixes): void {
  const { key, location } = entry
  const { prefix, target } = prefixes
  const problem = (text: string) => new Error(`${location} has the key ${nameOfKey(key)}, ${text}.`)
  if (key === '') throw new Error(`${location} has no key.`)
  if (key === previous?.key) throw problem(`which is also in ${previous.location}`)
  if (entry.isNested === true) throw problem('whose value is nested. Write the value as a string')
  if (!key.startsWith(prefix)) throw problem(`which is outside --prefix ${nameOfKey(prefix)}`)
  if (key === prefix && target === '') throw problem('which --dest-prefix would make empty')
}
