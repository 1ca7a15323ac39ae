import { Buffer } from 'node:buffer'
import { useLatin1Decoder, useLatin1Encoder } from '../base/bytes/latin1.js'

/** Replaces the portable latin1 codec for keys with the faster one of Node.js. Call at startup. */
export function installNativeLatin1(): void {
  useLatin1Decoder((bytes) =>
    Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1'),
  )
  useLatin1Encoder((text, target, at) =>
    Buffer.from(target.buffer, target.byteOffset + at, text.length).write(text, 'latin1'),
  )
}
