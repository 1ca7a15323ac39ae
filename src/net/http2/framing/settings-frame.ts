import type { Http2Limits } from '../limits.js'
import { protocolError, SETTING, sizeError, WINDOW_BYTES_MAX, windowError } from '../protocol.js'
import { readUint32 } from './frame-reader.js'

/** Size of one setting: two bytes of identifier, four of value (RFC 9113 6.5.1). */
const SETTING_BYTES = 6

/** The settings that a server sends in its first frame. */
export function serverSettings(limits: Http2Limits): readonly (readonly [number, number])[] {
  const settings: (readonly [id: number, value: number])[] = [
    [SETTING.INITIAL_WINDOW_SIZE, limits.streamWindowBytes],
    // The block limit, not the lower list limit: between the two we can still respond with a status
    // that names the limit.
    [SETTING.MAX_HEADER_LIST_SIZE, limits.headerBlockBytesMax],
  ]
  // Omitting the setting means no limit, as in grpc-go.
  if (limits.concurrentStreamsMax < 0xffff_ffff) {
    settings.push([SETTING.MAX_CONCURRENT_STREAMS, limits.concurrentStreamsMax])
  }
  return settings
}

/** The values of a SETTINGS frame; undefined if the frame omits the setting. */
interface PeerSettings {
  /** The initial send window of each stream. The last value in the frame applies. */
  initialWindow: number | undefined
  /** The smallest HPACK table size in the frame, even if a later value raises it (RFC 7541 4.2). */
  headerTableBytes: number | undefined
  /** The largest header list that the peer accepts. */
  headerListBytesMax: number | undefined
  /** Streams that we may have open at a time. */
  streamsMax: number | undefined
}

/**
 * Reads a SETTINGS frame's payload, `start` (inclusive) to `end` (exclusive). Throws
 * Http2ConnectionError for what RFC 9113 6.5.2 forbids.
 * Two settings are only validated: ENABLE_PUSH, because our server never pushes, and
 * MAX_FRAME_SIZE, because we never exceed its minimum. Unknown settings are ignored.
 */
export function readPeerSettings(bytes: Uint8Array, start: number, end: number): PeerSettings {
  if ((end - start) % SETTING_BYTES !== 0) {
    throw sizeError('SETTINGS come in six bytes each')
  }
  const settings: PeerSettings = {
    initialWindow: undefined,
    headerTableBytes: undefined,
    headerListBytesMax: undefined,
    streamsMax: undefined,
  }
  for (let at = start; at < end; at += SETTING_BYTES) {
    const value = readUint32(bytes, at + 2)
    switch (((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0)) {
      case SETTING.HEADER_TABLE_SIZE:
        settings.headerTableBytes = Math.min(settings.headerTableBytes ?? value, value)
        break
      case SETTING.ENABLE_PUSH:
        if (value > 1) throw protocolError('ENABLE_PUSH is 0 or 1')
        break
      case SETTING.MAX_CONCURRENT_STREAMS:
        settings.streamsMax = value
        break
      case SETTING.INITIAL_WINDOW_SIZE:
        if (value > WINDOW_BYTES_MAX) throw windowError()
        settings.initialWindow = value
        break
      case SETTING.MAX_FRAME_SIZE:
        if (value < 16_384 || value > 0xff_ffff) throw protocolError('MAX_FRAME_SIZE is not valid')
        break
      case SETTING.MAX_HEADER_LIST_SIZE:
        settings.headerListBytesMax = value
        break
      default:
        break
    }
  }
  return settings
}
