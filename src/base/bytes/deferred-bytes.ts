/** Bytes that are encoded only when they are needed, because they may be replaced before that. */
export interface DeferredBytes {
  /** The exact length of the result of `encode`. */
  readonly length: number
  encode(): Uint8Array
}

export const encodedNow = (value: Uint8Array | DeferredBytes): Uint8Array =>
  'encode' in value ? value.encode() : value
