/** Checks how gRPC messages are spread over DATA frames. */
import { expect } from 'vitest'
import { messageLength, PREFIX_BYTES } from '../../../src/net/grpc/length-prefixed-message.js'
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../../../src/wire/rpc.js'
import {
  block,
  FLAG,
  FRAME,
  frame,
  headers,
  pseudo,
  RawClient,
  uint32,
} from '../http2/raw-client.js'

/** The complete messages in the payloads of a stream's DATA frames. Fails if two share a frame. */
export function messagesOf(payloads: readonly Uint8Array[]): Buffer[] {
  const messages: Buffer[] = []
  let begun = Buffer.alloc(0)
  for (const payload of payloads) {
    begun = Buffer.concat([begun, payload])
    const end = PREFIX_BYTES + messageLength(begun, 0)
    if (begun.length < end) continue
    expect(begun.length - end, 'bytes after the end of a message').toBe(0)
    messages.push(begun.subarray(PREFIX_BYTES))
    begun = Buffer.alloc(0)
  }
  return messages
}

const INITIAL_WINDOW_SIZE = 4

/** Writes a burst of events for a watch without a window, and reads them through odd windows. */
export async function expectWatchFrames(
  port: number,
  put: (key: string, value: string) => Promise<unknown>,
): Promise<void> {
  const client = RawClient.open(port, [INITIAL_WINDOW_SIZE, 100])
  const request = WatchRequest.encode({
    createRequest: WatchCreateRequest.create({ key: Buffer.from('burst') }),
  })
  const fields = block(...pseudo('/etcdserverpb.Watch/Watch'), 'content-type', 'application/grpc')
  const body = Buffer.concat([Buffer.alloc(1), uint32(request.length), request])
  const values = (): number[] =>
    messagesOf(client.frames.filter(({ type }) => type === FRAME.DATA).map((each) => each.payload))
      .flatMap((message) => WatchResponse.decode(message).events)
      .map(({ kv }) => kv?.value.length ?? 0)
  try {
    client.send(headers(1, FLAG.END_HEADERS, fields), frame(FRAME.DATA, 0, 1, body))
    await client.until(({ type }) => type === FRAME.DATA)
    const sizes = [70_000, 1, 2, 5000, 3, 20_000, 4, 5, 300, 6]
    for (const size of sizes) await put('burst', 'x'.repeat(size))
    while (values().length < sizes.length && !client.isClosed) {
      const before = client.frames.length
      client.send(...[0, 1].map((id) => frame(FRAME.WINDOW_UPDATE, 0, id, uint32(7001))))
      await client.until(
        (each) => each.type === FRAME.DATA && client.frames.indexOf(each) >= before,
      )
    }
    expect(values()).toEqual(sizes)
  } finally {
    client.close()
  }
}
