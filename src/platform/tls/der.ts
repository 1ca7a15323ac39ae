/** A DER reader (ITU-T X.690) for the few X.509 structures that Node.js does not parse. */

export const DER = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const

/** An element's tag and the byte range of its content; `end` is exclusive. */
export interface DerElement {
  readonly tag: number
  readonly start: number
  readonly end: number
}

/** Maximum size of a length field. */
const LENGTH_BYTES_MAX = 4

/** The element that begins at `at`. Throws when it does not end within `limit`. Constant cost. */
export function derElement(bytes: Uint8Array, at: number, limit: number): DerElement {
  const tag = bytes[at]
  const first = bytes[at + 1]
  if (tag === undefined || first === undefined || at + 2 > limit) throw truncated()
  let start = at + 2
  let length = first
  if (first >= 0x80) {
    const count = first & 0x7f
    if (count === 0 || count > LENGTH_BYTES_MAX) throw new Error('asn1: invalid length')
    length = 0
    for (const byte of bytes.subarray(start, start + count)) length = length * 256 + byte
    start += count
  }
  const end = start + length
  if (end > limit) throw truncated()
  return { tag, start, end }
}

const truncated = (): Error => new Error('asn1: syntax error: data truncated')

/** The children of an element, in order. Throws if the last one is truncated. */
export function* derChildren(
  bytes: Uint8Array,
  parent: Pick<DerElement, 'start' | 'end'>,
): Generator<DerElement> {
  for (let at = parent.start; at < parent.end; ) {
    const element = derElement(bytes, at, parent.end)
    yield element
    at = element.end
  }
}

/** The next element, which must have this tag. */
export function derNext(elements: Iterator<DerElement>, tag: number): DerElement {
  const { value, done } = elements.next()
  if (done === true || value.tag !== tag) throw new Error('asn1: structure error')
  return value
}

/** The size of the tag and the shortest encoding of this length. */
const headerBytes = (length: number): number =>
  length < 0x80 ? 2 : 2 + Math.ceil((32 - Math.clz32(length)) / 8)
/** These bits announce a tag of several bytes, which X.509 does not use. */
const LONG_TAG = 0x1f
/**
 * `OID` matches numbers in base 128 without leading zeros. `LARGE_ARC` matches one such number of
 * more than 31 bits.
 */
const OID = /^(?:(?:[\x81-\xff][\x80-\xff]*)?[^\x80-\xff])+$/
const LARGE_ARC = /[\x88-\xff][\x80-\xff]{3}|[\x80-\xff]{5}/

/**
 * An element together with its bytes, for small nested structures. Its methods throw unless the
 * element has the expected tag and the one encoding that DER allows.
 */
export class DerValue {
  readonly tag: number
  /** The element with its tag and length, and without them. */
  readonly raw: Buffer
  readonly content: Buffer

  /** The element at the start of `bytes`. Throws if it is truncated. */
  static of(bytes: Buffer): DerValue {
    return new DerValue(bytes, 0)
  }

  private constructor(bytes: Buffer, at: number) {
    const { tag, start, end } = derElement(bytes, at, bytes.length)
    if ((tag & LONG_TAG) === LONG_TAG) throw new Error('asn1: unsupported tag')
    if (start - at !== headerBytes(end - start)) throw new Error('asn1: non-minimal length')
    this.tag = tag
    this.raw = bytes.subarray(at, end)
    this.content = bytes.subarray(start, end)
  }

  /** The elements within this one. Throws if it does not have this tag. */
  children(tag: number): DerValue[] {
    if (this.tag !== tag) throw new Error('asn1: structure error')
    const children: DerValue[] = []
    for (let at = 0; at < this.content.length; ) {
      const child = new DerValue(this.content, at)
      children.push(child)
      at += child.raw.length
    }
    return children
  }

  get hex(): string {
    return this.content.toString('hex')
  }

  /** The content as a latin1 string. */
  get text(): string {
    return this.content.toString('latin1')
  }

  /** The first element within this one. */
  first(tag: number): DerValue {
    const [first] = this.children(tag)
    if (first === undefined) throw truncated()
    return first
  }

  boolean(): boolean {
    if (this.tag !== DER.boolean || !['00', 'ff'].includes(this.hex))
      throw new Error('asn1: invalid boolean')
    return this.hex === 'ff'
  }

  integer(tag: number = DER.integer): bigint {
    const { hex } = this
    if (this.tag !== tag || /^(?:$|00[0-7]|ff[89a-f])/.test(hex))
      throw new Error('asn1: invalid integer')
    return BigInt.asIntN(4 * hex.length, BigInt(`0x${hex}`))
  }

  /** An integer from 0 to 2^63 - 1, which is rounded above 2^53. */
  unsigned(tag: number = DER.integer): number {
    const value = this.integer(tag)
    if (value !== BigInt.asUintN(63, value)) throw new Error('asn1: integer out of range')
    return Number(value)
  }

  /** An object identifier in hex. Go allows large components only in policies. */
  oid({ allowsLargeArcs = false } = {}): string {
    const { text } = this
    if (this.tag !== DER.oid || !OID.test(text) || (!allowsLargeArcs && LARGE_ARC.test(text)))
      throw new Error('asn1: invalid object identifier')
    return this.hex
  }

  /** The bytes of a bit string, whose unused bits must be zero. */
  bits(): Buffer {
    const unused = this.content[0] ?? 8
    const bytes = this.content.subarray(1)
    if (this.tag !== DER.bitString || unused > 7 || (bytes.at(-1) ?? 1) % 2 ** unused !== 0)
      throw new Error('asn1: invalid bit string')
    return bytes
  }
}

/** Reads an optional field: removes and returns the first of `fields` if it has this tag. */
export const take = (fields: DerValue[], tag: number): DerValue | undefined =>
  fields[0]?.tag === tag ? fields.shift() : undefined
