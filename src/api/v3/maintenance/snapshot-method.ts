import { createHash } from 'node:crypto'
import { acquirePart, bytesOf } from '../../../base/bytes/buffer-pool.js'
import { failureText } from '../../../base/failure-text.js'
import { humanSize } from '../../../base/format/human-size.js'
import { storageVersionText } from '../../../core/membership/membership-rows.js'
import type { DatabaseFile } from '../../../ports/key-value-engine.js'
import type { RpcMethod, StreamCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { Writer } from '../../../wire/writer.js'
import { adminStreamCheck } from '../auth/admin-stream.js'
import { authorizeV2Data, type PermissionCheck } from '../auth/v2-root.js'
import { failureOf, type ServiceContext, serverStream } from '../method.js'
import { BackendScans } from './backend-scans.js'

type Call = StreamCall<Encodable<typeof rpc.SnapshotResponse>>

/** Bytes of the file in one message, as etcd sends them. */
const BLOB_BYTES = 32 * 1024
/** The buffers of one snapshot. */
const SNAPSHOT_BYTES = 12 * 1024 ** 2

/**
 * Maintenance.Snapshot: streams the backend and the v2 store as an etcd database file, followed by
 * its SHA-256, with which `etcdctl snapshot save` verifies the file.
 */
export function snapshotMethod(context: ServiceContext): RpcMethod {
  const scans = new BackendScans(context.memoryBudget, SNAPSHOT_BYTES)
  return serverStream(
    context,
    '/etcdserverpb.Maintenance/Snapshot',
    { request: rpc.SnapshotRequest, response: rpc.SnapshotResponse },
    (_request, call) => {
      const checkV3 = adminStreamCheck(context, call)
      authorizeV2Data(context, call, (checkV2) => {
        if (!call.isCancelled) serve(context, scans, call, () => checkV3() ?? checkV2())
      })
    },
    'allowed-on-learner',
  )
}

function serve(
  context: ServiceContext,
  scans: BackendScans,
  call: Call,
  checkPermission: PermissionCheck,
): void {
  const { member } = context
  const { backend, membership } = member
  const { v2 } = member.state
  // While a restart replays entries that the backend already has, the v2 store lags behind it.
  const isReplaying = backend.consistentIndex > member.appliedIndex
  const rejection = checkPermission() ?? (isReplaying ? 'TIMEOUT' : undefined)
  if (rejection !== undefined) {
    call.fail(failureOf(rejection))
    return
  }
  const endScan = scans.tryBegin(call, v2.holdsOnlyClusterData ? 0 : v2.frozenBytes)
  if (endScan === undefined) return
  // The storage version in the file. There is none before 3.6.
  const version = storageVersionText(membership.version) ?? ''
  const fail = (error: unknown): void => {
    // A shutdown, or a snapshot that replaces the backend, aborts its readers.
    const isClosed = !member.isServing || member.backend !== backend
    call.fail(isClosed ? failureOf('STOPPED') : { status: 2, message: failureText(error) })
  }
  const onOpened = (failure: Error | undefined, file: DatabaseFile | undefined): void => {
    if (file === undefined) {
      endScan()
      fail(failure)
      return
    }
    const onClosed = member.beginWork('store-snapshot')
    const size = humanSize(file.bytes)
    const sent = { 'total-bytes': file.bytes, size, 'storage-version': version }
    context.log?.info('sending database snapshot to client', sent)
    sendFile(file, version, call, checkPermission)
      .then((isComplete) => {
        if (isComplete) context.log?.info('successfully sent database snapshot to client', sent)
      })
      .catch(fail)
      .finally(() => {
        file.close()
        onClosed()
        endScan()
      })
  }
  const onCut = () => (v2.holdsOnlyClusterData ? undefined : v2.freeze())
  const origin = context.snapshotOrigin?.()
  call.onCancel(backend.whole.openDatabaseFile(onOpened, { onCut, origin }))
}

/** Resolves to whether the whole file was sent. */
async function sendFile(
  file: DatabaseFile,
  version: string,
  call: Call,
  checkPermission: PermissionCheck,
): Promise<boolean> {
  const hash = createHash('sha256')
  const drained = (): Promise<void> =>
    new Promise((resolve) => {
      call.onDrain(resolve)
      call.onCancel(resolve)
    })
  let remainingBytes = file.bytes
  while (!call.isCancelled) {
    const part = await file.next()
    if (part === undefined) {
      call.send({ remainingBytes: 0, blob: hash.digest(), version })
      call.end()
      return true
    }
    for (let at = 0; at < part.length && !call.isCancelled; at += BLOB_BYTES) {
      const rejection = checkPermission()
      if (rejection !== undefined) {
        call.fail(failureOf(rejection))
        return false
      }
      // A copy into a pooled buffer costs less than new memory for each part.
      const blob = acquirePart(Math.min(BLOB_BYTES, part.length - at))
      bytesOf(blob).set(part.subarray(at, at + BLOB_BYTES))
      hash.update(bytesOf(blob))
      remainingBytes -= blob.length
      const canSendMore = call.sendEncoded([blobPrefix(remainingBytes, version, blob.length), blob])
      if (!canSendMore && !call.isCancelled) await drained()
    }
  }
  return false
}

const REMAINING_TAG = (2 << 3) | 0
const BLOB_TAG = (3 << 3) | 2
const VERSION_TAG = (4 << 3) | 2

/** Encodes a SnapshotResponse up to its blob. The blob comes last, so it is a part of its own. */
function blobPrefix(remainingBytes: number, version: string, blobBytes: number): Uint8Array {
  const writer = new Writer(32)
  if (remainingBytes > 0) {
    writer.byte(REMAINING_TAG)
    writer.counter(remainingBytes)
  }
  if (version !== '') {
    writer.byte(VERSION_TAG)
    writer.string(version)
  }
  writer.byte(BLOB_TAG)
  writer.uint32(blobBytes)
  return writer.view()
}
