// What the pure folders may use beyond ECMAScript: encodings, no clock, no randomness, no I/O.
declare class TextEncoder {
  encode(input?: string): Uint8Array
  encodeInto(source: string, destination: Uint8Array): { read: number; written: number }
}
declare class TextDecoder {
  constructor(label?: string, options?: { fatal?: boolean; ignoreBOM?: boolean })
  decode(input?: Uint8Array): string
}

declare function atob(base64: string): string
declare function btoa(bytes: string): string
