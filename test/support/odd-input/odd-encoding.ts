/** Valid but unusual protobuf encodings of a message, all with the meaning that etcd 3.7 gives it. */
import type { Codec, Field } from '../../../src/wire/codec.js'
import { pick, type Random } from '../../suites/crash/random.js'

type Schema = Pick<Codec<unknown>, 'fields'>
type Message = Readonly<Record<string, unknown>>
/** One field on the wire, with its tag. */
type WireField = number[]

const UNKNOWN_NUMBER = 900

export class OddEncoder {
  readonly #random: Random
  readonly #rarity: number

  /** One in `rarity` of all choices is unusual. A high rarity yields messages with one oddity. */
  constructor(random: Random, rarity: number) {
    this.#random = random
    this.#rarity = rarity
  }

  encode(schema: Schema, message: object): Uint8Array {
    return Uint8Array.from(this.#fields(schema, message as Message).flat())
  }

  #isOdd(): boolean {
    return this.#random(this.#rarity) === 0
  }

  #varint(value: bigint | number): number[] {
    const groups: number[] = []
    for (
      let rest = BigInt.asUintN(64, BigInt(value));
      rest > 0n || groups.length === 0;
      rest >>= 7n
    )
      groups.push(Number(rest & 0x7fn))
    while (groups.length < 10 && this.#isOdd()) groups.push(0)
    return groups.map((group, at) => (at < groups.length - 1 ? group | 0x80 : group))
  }

  #delimited(number: number, bytes: readonly number[]): WireField {
    return [...this.#varint(number * 8 + 2), ...this.#varint(bytes.length), ...bytes]
  }

  /** Only the order within one field or oneof has a meaning. */
  #fields({ fields }: Schema, message: Message): WireField[] {
    const queues = Object.entries(fields).map(([name, field]) => {
      const value = message[name]
      if (Array.isArray(value)) return value.map((item) => this.#whole(field, item))
      const rivals = Object.values(fields).filter(
        (other) => other !== field && other.oneof !== undefined && other.oneof === field.oneof,
      )
      return this.#single(field, value, rivals)
    })
    if (this.#isOdd()) queues.push([this.#unknown()])
    const ordered: WireField[] = []
    for (;;) {
      const left = queues.filter((queue) => queue.length > 0)
      const next = left[this.#isOdd() ? this.#random(left.length) : 0]?.shift()
      if (next === undefined) return ordered
      ordered.push(next)
    }
  }

  #single(field: Field<unknown>, value: unknown, rivals: Field<unknown>[]): WireField[] {
    if (value === undefined && field.presence !== 'implicit') return []
    const replaceable = field.message === undefined ? [field, ...rivals] : rivals
    const replaced =
      replaceable.length > 0 && this.#isOdd() ? [this.#decoy(pick(this.#random, replaceable))] : []
    if (field.message !== undefined && this.#isOdd()) {
      const inner = this.#fields(field.message(), value as Message)
      const parts = [inner.splice(0, this.#random(inner.length + 1)), inner]
      return [...replaced, ...parts.map((part) => this.#delimited(field.number, part.flat()))]
    }
    const isDefault = !value || value === field.names?.[0] || (value as Uint8Array).length === 0
    const isOptional = field.presence === 'implicit' && isDefault && replaced.length === 0
    return isOptional && !this.#isOdd() ? [] : [...replaced, this.#whole(field, value)]
  }

  #whole({ number, scalar, names, message }: Field<unknown>, value: unknown): WireField {
    if (message) return this.#delimited(number, this.#fields(message(), value as Message).flat())
    if (scalar === 'bytes' || scalar === 'string')
      return this.#delimited(number, [...Buffer.from((value ?? '') as string)])
    let integer = BigInt((names && value ? names.indexOf(value as string) : (value ?? 0)) as number)
    if (scalar === 'bool' && this.#isOdd()) integer *= pick(this.#random, [2n, 1n << 40n])
    if (scalar === 'enum' && this.#isOdd()) integer += 1n << 32n
    return [...this.#varint(number * 8), ...this.#varint(integer)]
  }

  /** A value that a later one replaces. */
  #decoy(field: Field<unknown>): WireField {
    if (field.message) return this.#whole(field, { key: 'decoy' })
    return this.#whole(field, field.names?.[1] ?? (/bytes|string/.test(field.scalar) ? 'z' : 1))
  }

  #unknown(): WireField {
    const tag = (wireType: number) => this.#varint(UNKNOWN_NUMBER * 8 + wireType)
    return pick(this.#random, [
      [...tag(0), 7],
      [...tag(1), 1, 2, 3, 4, 5, 6, 7, 8],
      [...tag(2), 2, 0x12, 0],
      [...tag(3), 0x12, 0, ...tag(4)],
      [...tag(5), 1, 2, 3, 4],
    ])
  }
}
