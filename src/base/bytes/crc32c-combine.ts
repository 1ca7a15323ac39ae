/** Reflected polynomial of CRC-32 Castagnoli. */
const POLYNOMIAL = 0x82f63b78 | 0
/** The polynomials 1 and x^8, with reflected bits. */
const ONE = 1 << 31
const ONE_BYTE = 1 << 23

/** The product of two polynomials modulo the CRC polynomial. */
function multiply(first: number, second: number): number {
  let product = 0
  let shifted = second
  for (let bits = first; bits !== 0; bits <<= 1) {
    product ^= shifted & (bits >> 31)
    shifted = (shifted >>> 1) ^ (POLYNOMIAL & -(shifted & 1))
  }
  return product
}

/** Entry `256 * k + n` advances a CRC over `n * 256^k` zero bytes. */
const powers = new Int32Array(4 * 256)
for (let table = 0, unit = ONE_BYTE; table < powers.length; table += 256) {
  let power = ONE
  for (let digit = 0; digit < 256; digit++) {
    powers[table + digit] = power
    power = multiply(power, unit)
  }
  unit = power
}

/**
 * The CRC-32C of two concatenated inputs, from the CRC of each and the length of the second, which
 * must be below 2^32. Constant time.
 */
export function crc32cCombine(first: number, second: number, secondBytes: number): number {
  let crc = first | 0
  for (let rest = secondBytes, table = 0; rest !== 0; rest >>>= 8, table += 256) {
    if ((rest & 0xff) !== 0) crc = multiply(powers[table + (rest & 0xff)] as number, crc)
  }
  return (crc ^ second) >>> 0
}
