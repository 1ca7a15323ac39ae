/** A seeded mutation fuzzer for synchronous parsers. */
import { getHeapStatistics } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { testSeed } from '../../support/test-seed.mjs'
import { createRandom, pick, type Random } from '../crash/random.js'

/** Inputs per parser. */
export const CASES = Math.ceil(Number(process.env.FUZZ_CASES ?? 4000) / 20)
const BATCH_CASES = 50
/** Only detects a hang: a batch takes milliseconds, unless a parser is superlinear. */
const BATCH_TIMEOUT_MS = 30_000
/** One input in this many has a long repetition, which exposes superlinear time and deep recursion. */
const LONG_ONE_IN = 40
const LONG_BYTES = 300_000
/** A parser may allocate this much, including garbage and compiled code. */
const allowedBytes = (inputBytes: number) => 16 * 1024 ** 2 + 400 * inputBytes

const TOKENS = [
  ...[
    '\0',
    '\x01',
    '\x7f',
    '\x80',
    '\xff',
    '\xff\xff\xff\xff',
    '\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01',
  ],
  ...[
    '\0\0\0\0',
    '\xff\xff\xff\x7f',
    '\r\n',
    '\n',
    '\r',
    ' ',
    '\t',
    ':',
    ';',
    ',',
    '"',
    '\\',
    '%',
    '/',
    '.',
  ],
  ...['0', '9', '-', 'e', '{', '}', '[', ']', 'null', '=', '&', '?', '@'],
].map((token) => Buffer.from(token, 'latin1'))

function mutate(
  random: Random,
  input: Buffer,
  samples: readonly Buffer[],
  isLong: boolean,
): Buffer {
  const at = random(input.length + 1)
  const end = Math.min(input.length, at + 1 + random(pick(random, [1, 4, 40])))
  const replaced = (to: number, bytes: Uint8Array) =>
    Buffer.concat([input.subarray(0, at), bytes, input.subarray(to)])
  const token = pick(random, TOKENS)
  if (isLong) {
    const unit = at < end && random(2) === 0 ? input.subarray(at, end) : token
    return replaced(at, Buffer.alloc(LONG_BYTES - (LONG_BYTES % unit.length), unit))
  }
  const other = pick(random, samples)
  const from = random(other.length)
  return pick(random, [
    () => replaced(at + 1, Uint8Array.of((input[at] ?? 0) ^ (1 << random(8)))),
    () => replaced(at + 1, Uint8Array.of(random(256))),
    () => replaced(at + token.length, token),
    () => replaced(at, token),
    () => replaced(end, Buffer.alloc(0)),
    () => replaced(at, input.subarray(at, end)),
    () => replaced(at, other.subarray(from, from + 1 + random(40))),
    () => input.subarray(0, at),
  ])()
}

/** `count` mutations of the samples, decided by the test seed. */
export function* mutations(samples: readonly Buffer[], count: number): Generator<Buffer> {
  const random = createRandom(testSeed())
  for (let made = 1; made <= count; made++) {
    let input = pick(random, samples)
    if (made % LONG_ONE_IN === 0) input = mutate(random, input, samples, true)
    else input = mutate(random, input, samples, false)
    for (let more = random(3); more > 0; more--) input = mutate(random, input, samples, false)
    yield input
  }
}

function usedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics()
  return used_heap_size + external_memory
}

export interface Parser {
  /** Valid inputs. */
  readonly samples: readonly Uint8Array[]
  readonly parse: (input: Buffer) => unknown
  /** The classes of the errors that report invalid input. Subclasses of `Error`, such as `TypeError`, must be listed. */
  readonly errors: readonly unknown[]
}

/** Throws if some input makes the parser hang, throw an unexpected error, or allocate out of proportion. */
export function fuzz({ samples, parse, errors }: Parser, timeoutMs = BATCH_TIMEOUT_MS): void {
  const valid = samples.map((sample) => Buffer.from(sample))
  for (const sample of valid) parse(sample)
  const inputs = mutations(valid, CASES)
  let input: Buffer = Buffer.alloc(0)
  const runBatch = () => {
    for (let count = 0; count < BATCH_CASES; count++) {
      const next = inputs.next()
      if (next.done) return true
      input = next.value
      const before = usedBytes()
      try {
        parse(input)
      } catch (error) {
        if (!errors.includes((error as Error).constructor)) throw error
      }
      const allocated = usedBytes() - before
      if (allocated > allowedBytes(input.length)) throw new Error(`allocated ${allocated} bytes`)
    }
    return false
  }
  try {
    // Unlike the timeout of a test, this one interrupts synchronous code.
    while (!runInNewContext('runBatch()', { runBatch }, { timeout: timeoutMs }));
  } catch (cause) {
    const text = input.toString('latin1').replace(/(.{1,40}?)\1{50,}/s, '$1$1…$1')
    const message = `${cause}; input of ${input.length} bytes: ${JSON.stringify(text.slice(0, 2000))}`
    throw new Error(message, { cause })
  }
}
