import { readFileSync } from 'node:fs'
import { failureText } from '../base/failure-text.js'
import { AgeError, AgeThread } from './age-thread.js'
import { CorruptBackupError, verifiedContent } from './checksum.js'
import { gunzipped } from './gzip.js'

const AGE_MAGIC = Buffer.from('age-encryption.org/')
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b])
/** The bytes that `encodingOf` needs. */
export const MAGIC_BYTES = AGE_MAGIC.length
/** The standard format of an X25519 or post-quantum identity. */
const IDENTITY = /^AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]+$/

/** The outermost encoding of a file that starts with these bytes. No plain backup starts so. */
export function encodingOf(start: Buffer): 'age' | 'gzip' | undefined {
  const startsWith = (magic: Buffer): boolean => start.subarray(0, magic.length).equals(magic)
  if (startsWith(AGE_MAGIC)) return 'age'
  return startsWith(GZIP_MAGIC) ? 'gzip' : undefined
}

/** A file is encrypted, and the identity that opens it was not given. */
export class IdentityError extends Error {
  override readonly name = 'IdentityError'
}

/** An identity file is unreadable or malformed. */
export class IdentityFileError extends Error {
  override readonly name = 'IdentityFileError'
}

/** Reads a file as `age-keygen` writes it. Errors never quote its content. */
function readIdentities(path: string): readonly string[] {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    const reason = path.includes('AGE-SECRET-KEY-') ? 'give a path, not a key' : failureText(error)
    throw new IdentityFileError(`cannot read --identity-file: ${reason}`)
  }
  const lines = text.split('\n').map((line) => line.trim())
  const identities = lines.filter((line) => line !== '' && !line.startsWith('#'))
  if (identities.length > 0 && identities.every((line) => IDENTITY.test(line))) return identities
  throw new IdentityFileError(
    `--identity-file ${path} is not an age identity file: it must have one AGE-SECRET-KEY-1... ` +
      'per line, as age-keygen writes it',
  )
}

type Chunks = AsyncIterable<Uint8Array>

/** Passes the chunks through `decode` if they have this encoding. */
async function* decodedIf(
  encoding: 'age' | 'gzip',
  input: Chunks,
  decode: (input: Chunks) => Chunks,
): AsyncGenerator<Uint8Array> {
  const rest = input[Symbol.asyncIterator]()
  let start = Buffer.alloc(0)
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield start
    yield* { [Symbol.asyncIterator]: () => rest }
  }
  try {
    while (start.length < MAGIC_BYTES) {
      const next = await rest.next()
      if (next.done === true) break
      start = Buffer.concat([start, next.value])
    }
    yield* encodingOf(start) === encoding ? decode(whole()) : whole()
  } finally {
    await rest.return?.()
  }
}

/** Reads backup files in any encoding, which it detects from their content. */
export class BackupDecoder {
  readonly #identities: readonly string[]
  readonly #age = new AgeThread()

  /** Ignores empty paths. Throws an IdentityFileError if a file is invalid. */
  constructor(identityFiles: readonly string[] = []) {
    this.#identities = identityFiles.filter((path) => path !== '').flatMap(readIdentities)
  }

  /**
   * Yields the content of a file without its SHA-256. Throws a CorruptBackupError, at the latest
   * after the last chunk, an IdentityError or an IdentityFileError.
   */
  async *content(stored: Chunks, name: string): AsyncGenerator<Buffer> {
    const packed = decodedIf('age', stored, (input) => this.#decrypted(input, name))
    try {
      yield* verifiedContent(decodedIf('gzip', packed, gunzipped), name)
    } catch (error) {
      const isZlibError = /^Z_/.test(String((error as NodeJS.ErrnoException).code))
      if (!isZlibError) throw error
      throw new CorruptBackupError(name, `it is truncated or invalid (gzip: ${failureText(error)})`)
    }
  }

  /** The whole content of a small file. */
  async read(stored: Chunks, name: string): Promise<Buffer> {
    const chunks: Buffer[] = []
    for await (const chunk of this.content(stored, name)) chunks.push(chunk)
    return Buffer.concat(chunks)
  }

  async *#decrypted(input: Chunks, name: string): AsyncGenerator<Buffer> {
    const keys = this.#identities
    if (keys.length === 0)
      throw new IdentityError(`${name} is encrypted: pass its age identity with --identity-file`)
    try {
      yield* this.#age.transform({ operation: 'decrypt', keys }, input)
    } catch (error) {
      if (!(error instanceof AgeError)) throw error
      if (error.message.includes('no identity matched')) {
        throw new IdentityError(
          `${name} is encrypted for another key: no identity in --identity-file matches it`,
        )
      }
      // The library's message for a mistyped key quotes the key.
      if (/AGE-SECRET-KEY|identity/i.test(error.message))
        throw new IdentityFileError('--identity-file contains an invalid key: check it for typos')
      throw new CorruptBackupError(name, `it is truncated or invalid (age: ${error.message})`)
    }
  }

  close(): Promise<void> {
    return this.#age.close()
  }
}
