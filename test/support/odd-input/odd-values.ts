/** Odd strings and extreme numbers, and random messages that consist of them. Strings have one character per byte. */
import { pick, type Random } from '../../suites/crash/random.js'
import { isBytes, type RawMessage, type Schema } from './raw-messages.js'

export const utf8 = (text: string): string => Buffer.from(text).toString('latin1')

export const ODD_TEXTS: readonly string[] = [
  ...['', ' ', '\0', 'a\0b', '\n', '.', '..', '/', 'a/b', '_a', '*', '%', '%zz', '"', '\\', '<&>'],
  ...['a,b', 'a=b', '__proto__', 'constructor', 'null', '0', '-1', 'x'.repeat(300)],
  ...['é', 'e\u0301', '😀', '\uff5e', '\ufffd', '\ufeffa', '\u2028', '\u0085'].map(utf8),
]
/** Stray bytes, a truncated character, a surrogate and an overlong encoding. */
export const INVALID_UTF8: readonly string[] = ['\xff', '\xfe', 'a\xc3', '\xed\xa0\x80', '\xc0\x80']

export const EXTREME_NUMBERS: readonly string[] = [31n, 32n, 53n, 63n]
  .flatMap((bits) => [2n ** bits - 1n, 2n ** bits, 2n ** bits + 1n, -(2n ** bits) + 1n])
  .concat([-1n, -2n, 9_000_000_000n, 9_000_000_001n])
  .map((value) => String(BigInt.asIntN(64, value)))

const HOSTS = [
  ...['127.0.0.1', '127.0.0.256', '127.1', '0x7f.1', '0177.0.0.1', '1.2.3.4.5', 'etcd.1', '', '.'],
  ...['[::1]', '[fe80::1%25lo]', '[fe80::1%lo]', '[::1%25]', '[::g]', '[127.0.0.1]', '[', '::1'],
  ...['UPPER.invalid', 'a_b.invalid', 'xn--a.invalid', 'a b', 'a%41', '%ff', 'a<b', 'a^b', 'a\0'],
  ...['user:p%40ss@localhost', `${'x'.repeat(300)}.invalid`, utf8('ä€.invalid'), utf8('😀')],
]
const PORTS = [':1', ':2', ':0', ':', '', ':65536', ':238000', `:${'9'.repeat(30)}`, ':-1', ':x']
const TAILS = ['/', '/a', '?', '?a=b,c', '#', '#a b', '#\n', '?%zz', ' ', '\n', utf8('?€\u0085')]
/** Socket files that do not exist, and texts that are no URLs. */
const OTHERS = ['unix://none:1', 'unixs://none', 'unix://', 'unix:none', 'unix://%ff', 'ftp://a:1']

/** True in one of `odds` cases. */
export const oneIn = (random: Random, odds: number): boolean => random(odds) === 0

/** A URL that may be valid. Dial it only in a network namespace that has nothing but loopback. */
export function oddUrl(random: Random): string {
  if (oneIn(random, 8)) return pick(random, oneIn(random, 3) ? ODD_TEXTS : OTHERS)
  const scheme = pick(random, ['http', 'http', 'https', 'HTTP', ' http'])
  const port = oneIn(random, 2) ? pick(random, PORTS) : `:${1 + random(1000)}`
  return `${scheme}://${pick(random, HOSTS)}${port}${oneIn(random, 4) ? pick(random, TAILS) : ''}`
}

const DEPTH_MAX = 5

/** Draws values. It favours a few strings and numbers, so that requests often refer to the same key, user or lease. */
export class OddValues {
  readonly #random: Random
  readonly #texts: readonly string[]
  readonly #numbers: readonly string[]

  constructor(random: Random) {
    this.#random = random
    const several = (from: readonly string[]) => [0, 1, 2].map(() => pick(random, from))
    this.#texts = ['a', pick(random, INVALID_UTF8), ...several(ODD_TEXTS)]
    this.#numbers = ['1', '2', ...several(EXTREME_NUMBERS)]
  }

  text(): string {
    const random = this.#random
    return pick(random, oneIn(random, 4) ? [...ODD_TEXTS, ...INVALID_UTF8] : this.#texts)
  }

  number(): string {
    const random = this.#random
    return pick(random, oneIn(random, 4) ? EXTREME_NUMBERS : this.#numbers)
  }

  /** A message in which any field may be absent. A `oneof` rarely has more than one field. */
  message({ fields }: Schema, depth = 0): RawMessage {
    const random = this.#random
    const all = Object.entries(fields)
    const choices = all.filter(([, { oneof }]) => oneof !== undefined)
    const chosen = choices.length > 0 ? pick(random, choices)[0] : ''
    const message: RawMessage = {}
    for (const [name, field] of all) {
      const { scalar, names, oneof, presence, message: nested } = field
      if (oneof !== undefined && name !== chosen && !oneIn(random, 30)) continue
      const isUsual = /^(key|name|user|role|perm|TTL|ID)$/.test(name) || oneof !== undefined
      const isSet = isUsual || presence === 'repeated' ? !oneIn(random, 20) : oneIn(random, 3)
      if (!isSet || (nested !== undefined && depth >= DEPTH_MAX)) continue
      const value = (): unknown => {
        if (nested !== undefined) return this.message(nested(), depth + 1)
        if (isBytes(scalar)) return /urls$/i.test(name) ? oddUrl(random) : this.text()
        if (names !== undefined && !oneIn(random, 8)) return String(random(names.length))
        return this.number()
      }
      message[name] = presence === 'repeated' ? Array.from({ length: random(3) }, value) : value()
    }
    return message
  }
}

/** The role and the permission key that store a tenant. Its limits are invalid, or too high to reject a request. */
export function oddTenant(random: Random, values: OddValues): { role: string; key: string } {
  const limit = () => pick(random, ['0', '-1', '0.5', '1e308', '1e999', '9007199254740991', '"1"'])
  const prefix = pick(random, [JSON.stringify(values.text()), '"\\ud800"', '"\\udcff"', '1'])
  const limits = ['maxBytes', 'maxKeys', 'maxWatches', 'writesPerSecond']
  const fields = limits.map((name) => `"${name}":${limit()}`)
  return {
    role: `tenant/${pick(random, ['a', 'constructor', 'toString', '0'])}`,
    key: `{"change":${oneIn(random, 4) ? limit() : 1 + random(9)},"prefix":${prefix},${fields}}`,
  }
}
