/**
 * Type checks that work across realms. Jest runs a program in a `vm` context, where the errors and
 * buffers of Node.js's own modules are not instances of the context's `Error` and `Uint8Array`.
 */

/** The name of the value's built-in type, such as `Promise`. */
export const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1)

/** Whether the value is an error. */
export const isError = (value: unknown): value is Error =>
  value instanceof Error || tagOf(value) === 'Error' || tagOf(value) === 'DOMException'

/** Whether the value is a RangeError, as a Buffer throws for a read past its end. */
export const isRangeError = (value: unknown): boolean =>
  isError(value) && value.name === 'RangeError'

/** Whether the value is a Uint8Array, which includes a Buffer. */
export const isBytes = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && (value instanceof Uint8Array || tagOf(value) === 'Uint8Array')
