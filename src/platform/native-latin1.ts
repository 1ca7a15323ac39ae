import { Buffer } from 'node:buffer'
import { useLatin1Decoder, useLatin1Encoder, useLatin1RangeDecoder } from '../base/bytes/latin1.js'

/** Replaces the portable latin1 codec for keys with the faster one of Node.js. Call at startup. */
export function installNativeLatin1(): void {
  useLatin1Decoder((bytes) =>
    Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1'),
  )
  // Creating a view costs as much as decoding a key, so each buffer keeps one.
  const views = new WeakMap<ArrayBufferLike, Buffer>()
  useLatin1RangeDecoder((buffer, start, end) => {
    let view = views.get(buffer)
    if (view === undefined) {
      view = Buffer.from(buffer)
      views.set(buffer, view)
    }
    return view.toString('latin1', start, end)
  })
  useLatin1Encoder((text, target, at) =>
    Buffer.from(target.buffer, target.byteOffset + at, text.length).write(text, 'latin1'),
  )
}
