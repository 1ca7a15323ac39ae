import { writeFileSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { TrailingChecksum } from '../../../../base/bytes/trailing-checksum.js'
import { humanSize } from '../../../../base/format/human-size.js'
import { badArguments, CommandFailure, EXIT, goFailure } from '../../../../cli/command-failure.js'
import { progressLine } from '../../../../cli/progress-line.js'
import type { CallOptions } from '../../../../client/calls.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { v2Token } from '../../../../client/tokens.js'
import type { SnapshotResponse } from '../../../../wire/rpc.js'
import type { Session } from '../../session/session.js'

/** A snapshot consists of whole pages, followed by their SHA-256. */
const PAGE_BYTES = 512
const HASH_BYTES = 32
/** Readable by the owner only: a snapshot may contain secrets. */
const FILE_MODE = 0o600

const failed = (text: string, cause?: unknown): CommandFailure =>
  new CommandFailure(text, EXIT.interrupted, cause)

/** Saves a snapshot of one member. The file gets its final name only after its checksum matched. */
export async function saveSnapshot(session: Session): Promise<void> {
  const [path, ...more] = session.args
  if (path === undefined || more.length > 0) {
    throw badArguments('snapshot save expects one argument <filename>')
  }
  const { endpoints } = await session.settings()
  const [endpoint = ''] = endpoints
  if (endpoints.length !== 1) {
    throw failed(
      `snapshot must be requested to one selected node, not multiple [${endpoints.join(' ')}]`,
    )
  }
  // Loaded on first use, to keep the start of etcdctl fast.
  const { open, rename, rm } = process.getBuiltinModule('node:fs/promises')
  const unfinished = `${path}.part`
  const handle = await open(unfinished, 'w', FILE_MODE).catch((error: unknown) => {
    const why = goFailure('open', unfinished, error).message
    throw failed(`could not open ${unfinished} (${why})`, error)
  })
  let version: string
  try {
    version = await download(session, { endpoint, file: unfinished, handle })
    await rename(unfinished, path).catch((error: unknown) => {
      const why = goFailure('rename', `${unfinished} ${path}`, error).message
      throw failed(`could not rename ${unfinished} to ${path} (${why})`, error)
    })
  } finally {
    await rm(unfinished, { force: true })
  }
  session.log('info', 'saved', { path })
  const from = version === '' ? '' : `Server version ${version}\n`
  session.console.out(`Snapshot saved at ${path}\n${from}`)
}

/**
 * The chunks of a snapshot. If the member asks for a v2 user, which it does before the first chunk,
 * the call is repeated with the credentials of `--user`.
 */
async function* responsesOf(
  session: Session,
  client: EtcdClient,
  options: CallOptions,
): AsyncGenerator<SnapshotResponse> {
  let hasBegun = false
  async function* call(given: CallOptions): AsyncGenerator<SnapshotResponse> {
    const stream = client.stream(METHODS.snapshot, given)
    await stream.send({})
    await stream.end()
    for await (const response of stream.responses) {
      hasBegun = true
      yield response
    }
  }
  try {
    yield* call(options)
  } catch (error) {
    const { user, password = '' } = await session.settings()
    if (hasBegun || user === undefined || ClientError.from(error).code !== 'V2_ROOT_NEEDED')
      throw error
    yield* call({ ...options, metadata: { token: v2Token({ name: user, password }) } })
  }
}

/** Returns the server's version, which is empty before etcd 3.6. */
async function download(
  session: Session,
  {
    endpoint,
    file,
    handle,
  }: { readonly endpoint: string; readonly file: string; readonly handle: FileHandle },
): Promise<string> {
  const startedMs = performance.now()
  const progress = progressLine('snapshot')
  try {
    session.log('info', 'created temporary db file', { path: file })
    const client = await session.client()
    // A large snapshot takes long, so only an explicit --command-timeout applies.
    const { flags } = session
    const timeoutMs = flags.isGiven('command-timeout') ? flags.number('command-timeout') : undefined
    const responses = responsesOf(session, client, timeoutMs === undefined ? {} : { timeoutMs })
    session.log('info', 'fetching snapshot', { endpoint })
    const { createHash } = process.getBuiltinModule('node:crypto')
    const checksum = new TrailingChecksum(createHash('sha256'))
    let bytes = 0
    let from = ''
    for await (const { blob, remainingBytes, version } of responses) {
      try {
        // Unlike `write`, `writeFile` does not return after a partial write on a full disk. A
        // chunk is small, so handing it to the thread pool would take longer than the write.
        writeFileSync(handle.fd, blob)
      } catch (error) {
        throw failed(goFailure('write', file, error).message, error)
      }
      checksum.add(blob)
      bytes += blob.length
      from = version
      progress.show(bytes, bytes + remainingBytes)
    }
    if (bytes % PAGE_BYTES !== HASH_BYTES) {
      throw failed(`sha256 checksum not found [bytes: ${bytes}]`)
    }
    if (!checksum.matches()) {
      throw failed(
        `the snapshot from ${endpoint} does not match its sha256 checksum, so it was not saved; ` +
          'try again, or use another member',
      )
    }
    await handle.sync()
    const took = `${((performance.now() - startedMs) / 1000).toFixed(1)}s`
    session.log('info', 'fetched snapshot', { endpoint, size: humanSize(bytes), took })
    return from
  } catch (error) {
    if (error instanceof CommandFailure) throw error
    // Without the cause, a failed login exits with code 5 too, as in etcd's etcdctl.
    throw failed(ClientError.from(error).goText)
  } finally {
    progress.end()
    await handle.close()
  }
}
