import { sha256 } from '@noble/hashes/sha2.js'
import { fromBase64, fromText, toBase64, toBytes } from '../../src/base/bytes/byte-string.js'
import { TrailingChecksum } from '../../src/base/bytes/trailing-checksum.js'
import { CallFailure, type MemberClient } from './member-client.js'
import type { SnapshotResponse } from './messages.js'

interface SnapshotReaderOptions {
  readonly calls: MemberClient
  readonly signal: AbortSignal
  readonly onProgress: (receivedBytes: number, totalBytes: number) => void
  /** For a member that has asked for one; see `needsV2User`. */
  readonly v2User?: Readonly<{ name: string; password: string }> | undefined
}

/** Whether a download was rejected because it needs a v2 user with the root role. */
export const needsV2User = (error: unknown): boolean =>
  error instanceof CallFailure && error.kind === 'denied' && error.message.includes('a v2 user')

/** This many chunks are merged into one Blob, because browsers keep large Blobs on disk. */
const PARTS_JOINED = 64

/** Downloads a snapshot of the member's backend. Rejects if the stream is truncated or corrupt. */
export async function readSnapshot(options: SnapshotReaderOptions): Promise<Blob> {
  const { calls, signal, onProgress, v2User } = options
  const basic = v2User && `Basic ${toBase64(fromText(`${v2User.name}:${v2User.password}`))}`
  const responses = calls.stream<SnapshotResponse>('maintenance/snapshot', {}, signal, basic)
  let parts: Blob[] = []
  let received = 0
  const checksum = new TrailingChecksum(sha256.create())
  for await (const response of responses) {
    const bytes = toBytes(fromBase64(response.blob))
    parts.push(new Blob([bytes]))
    if (parts.length >= PARTS_JOINED) parts = [new Blob(parts)]
    received += bytes.length
    checksum.add(bytes)
    onProgress(received, received + Number(response.remaining_bytes ?? 0))
  }
  if (!checksum.matches())
    throw new Error('The download is incomplete, or does not match its checksum.')
  return new Blob(parts)
}
