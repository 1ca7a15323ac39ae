import { createHash } from 'node:crypto'
import { homedir } from 'node:os'
import { failureText } from '../../base/failure-text.js'
import { createS3Agent } from '../../platform/tls/s3-agent.js'
import { type BackupTarget, IncompleteListingError, type NameFilter } from '../backup-target.js'
import { parseBackupName } from '../file-names.js'
import { ReadBack } from '../read-back.js'
import { parseS3Location, type S3Location } from './s3-location.js'
import { loadS3Sdk, type S3Client, type S3Sdk } from './s3-sdk.js'
import { receiveBody, sendCommand } from './s3-timeout.js'

/** Size of one part of a multipart upload, which is buffered in memory. S3 allows 10,000 parts. */
const PART_BYTES = 8 * 1024 * 1024

/** The keys in a full page of a listing. */
const PAGE_KEYS = 1000

/** Connect timeout, ms. */
const CONNECT_TIMEOUT_MS = 5000
/** Socket inactivity timeout, ms. */
const SOCKET_TIMEOUT_MS = 30_000

/** How many times an interrupted download is resumed. */
const RESUMES_MAX = 5

/** The region that MinIO, Ceph and most other S3 servers expect unless they are configured. */
const CUSTOM_ENDPOINT_REGION = 'us-east-1'

/** The beginnings of the names of backup files and of restore markers. */
const NAME_PREFIXES = ['etcd-', 'restored-']

/** Opens `s3://bucket/prefix`. `member` is the member that writes to it. */
export async function openS3Target(location: string, member?: string): Promise<BackupTarget> {
  const sdk = loadS3Sdk()
  setMissingHome()
  const endpoint = await configuredEndpoint(sdk)
  const parsed = parseS3Location(location, endpoint)
  const isCustom = (parsed.endpoint ?? endpoint) !== undefined
  const client = new sdk.S3Client({
    forcePathStyle: parsed.isPathStyle,
    ...(parsed.endpoint !== undefined && { endpoint: parsed.endpoint }),
    region: parsed.region ?? regionProvider(sdk, isCustom),
    // Many servers support only MD5, and each file carries its own SHA-256.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // The SDK retries after these timeouts, and applies them to its requests for credentials too.
    requestHandler: {
      connectionTimeout: CONNECT_TIMEOUT_MS,
      socketTimeout: SOCKET_TIMEOUT_MS,
      httpsAgent: createS3Agent(),
    },
  })
  return new S3Target({ sdk, client, location: parsed, member })
}

/** Resolves the region from AWS's settings at the first request, and remembers it. */
function regionProvider(sdk: S3Sdk, hasCustomEndpoint: boolean): () => Promise<string> {
  let region: string | undefined
  return async () => {
    if (region !== undefined) return region
    const client = new sdk.S3Client({})
    region = await client.config?.region?.().catch(() => undefined)
    client.destroy()
    if (hasCustomEndpoint) region ??= CUSTOM_ENDPOINT_REGION
    if (region !== undefined) return region
    throw new Error('the S3 region is missing: set AWS_REGION, or add ?region=NAME to the location')
  }
}

/** The endpoint from AWS's variables and configuration file, as the SDK resolves it. */
async function configuredEndpoint(sdk: S3Sdk): Promise<string | undefined> {
  const client = new sdk.S3Client({})
  try {
    const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = process.env
    // SDK versions before 2025 resolve it later and do not expose it.
    const { serviceConfiguredEndpoint: ask } = client.config ?? {}
    return ask === undefined ? (AWS_ENDPOINT_URL_S3 ?? AWS_ENDPOINT_URL) : await ask()
  } finally {
    client.destroy()
  }
}

/** The SDK looks for AWS's files in the home directory, and fails if the user has none. */
function setMissingHome(): void {
  try {
    homedir()
  } catch {
    process.env.HOME = '/nonexistent'
  }
}

interface S3TargetParts {
  readonly sdk: S3Sdk
  readonly client: S3Client
  readonly location: S3Location
  readonly member: string | undefined
}

class S3Target implements BackupTarget {
  readonly displayName: string
  readonly #parts: S3TargetParts
  #cleaned: Promise<void> | undefined

  constructor(parts: S3TargetParts) {
    this.#parts = parts
    this.displayName = `s3://${parts.location.bucket}/${parts.location.prefix}`
  }

  async list(
    signal?: AbortSignal,
    isWanted?: NameFilter,
    onIncomplete?: () => void,
  ): Promise<readonly string[]> {
    return [...(await this.sizes(onIncomplete, signal, isWanted)).keys()]
  }

  async sizes(
    onIncomplete?: () => void,
    signal?: AbortSignal,
    isWanted?: NameFilter,
  ): Promise<ReadonlyMap<string, number>> {
    const sizes = new Map<string, number>()
    for (const prefix of NAME_PREFIXES) {
      if (await this.#listInto(sizes, prefix, signal, isWanted)) continue
      if (onIncomplete === undefined) {
        throw new IncompleteListingError(
          `cannot list ${this.displayName}: the server truncated the listing without a ` +
            'continuation token; copy the files to a directory, or to a server with ListObjectsV2',
        )
      }
      onIncomplete()
    }
    return sizes
  }

  /** Resolves to whether the listing is known to be complete. */
  async #listInto(
    sizes: Map<string, number>,
    prefix: string,
    signal: AbortSignal | undefined,
    isWanted: NameFilter = () => true,
  ): Promise<boolean> {
    const { sdk, client, location } = this.#parts
    for (let ContinuationToken: string | undefined; ; ) {
      const {
        Contents = [],
        IsTruncated,
        NextContinuationToken,
      } = await sendCommand(
        client,
        new sdk.ListObjectsV2Command({
          Bucket: location.bucket,
          Prefix: location.prefix + prefix,
          ...(ContinuationToken !== undefined && { ContinuationToken }),
        }),
        signal,
      )
      for (const { Key = '', Size = 0 } of Contents) {
        const name = Key.slice(location.prefix.length)
        if (isWanted(name)) sizes.set(name, Size)
      }
      if (!(IsTruncated ?? Contents.length >= PAGE_KEYS)) return true
      // A server that ignores the token returns the same page forever.
      if (!NextContinuationToken || NextContinuationToken === ContinuationToken) return false
      ContinuationToken = NextContinuationToken
    }
  }

  async write(name: string, blocks: AsyncIterable<Buffer>, signal: AbortSignal): Promise<number> {
    this.#cleaned ??= this.#abortUnfinished(signal)
    await this.#cleaned
    const written = new ReadBack()
    await this.#upload(name, written.record(blocks), signal)
    try {
      await written.verify(this.read(name, signal), this.displayName + name)
    } catch (error) {
      // A shutdown aborts only the verification: the server has checked the MD5 of each part.
      if (!signal.aborted) await this.remove(name).catch(() => undefined)
      throw error
    }
    return written.bytes
  }

  async *read(name: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    let bytes = 0
    for (let resumes = 0; ; ) {
      const range = bytes === 0 ? undefined : `bytes=${bytes}-`
      try {
        for await (const part of await this.#body(name, range, signal)) {
          bytes += part.length
          yield part
        }
        return
      } catch (error) {
        // A download that never started is not retried: the cause would be the same.
        if (bytes === 0 || signal?.aborted === true) throw error
        resumes += 1
        if (resumes <= RESUMES_MAX) continue
        throw new Error(
          `the download of ${this.displayName}${name} broke off ` +
            `after ${bytes} bytes, ${resumes} times ` +
            `in all (${failureText(error)}): check the connection and run the command again`,
          { cause: error },
        )
      }
    }
  }

  async tail(name: string, bytes: number, signal: AbortSignal): Promise<Buffer> {
    let tail = Buffer.alloc(0)
    try {
      for await (const part of await this.#body(name, `bytes=-${bytes}`, signal))
        tail = Buffer.concat([tail, part]).subarray(-bytes)
    } catch (error) {
      // An empty object has no range.
      if ((error as Error).name !== 'InvalidRange') throw error
    }
    return tail
  }

  /** A bucket may keep deleted objects as versions, and a quota counts them until a later scan. */
  async freeBytes(): Promise<undefined> {
    return undefined
  }

  async bytesFreedBy(): Promise<number> {
    return 0
  }

  /** The content of a file, or the part that the HTTP `Range` selects. */
  async #body(
    name: string,
    Range: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<AsyncIterable<Uint8Array>> {
    const { sdk, client } = this.#parts
    const command = new sdk.GetObjectCommand({ ...this.#at(name), ...(Range && { Range }) })
    const { Body } = await sendCommand(client, command, signal)
    if (Body === undefined) throw new Error(`${this.displayName}${name} has no content`)
    return receiveBody(Body, signal)
  }

  async remove(name: string): Promise<void> {
    const { sdk, client } = this.#parts
    await sendCommand(client, new sdk.DeleteObjectCommand(this.#at(name)))
  }

  close(): void {
    this.#parts.client.destroy()
  }

  #at(name: string): { readonly Bucket: string; readonly Key: string } {
    const { bucket, prefix } = this.#parts.location
    return { Bucket: bucket, Key: prefix + name }
  }

  /** Uploads a small file in one request, and a larger one in parts, buffering one at a time. */
  async #upload(name: string, blocks: AsyncIterable<Buffer>, signal: AbortSignal): Promise<void> {
    const { sdk, client } = this.#parts
    const at = this.#at(name)
    let uploadId: string | undefined
    const etags: { readonly ETag: string | undefined; readonly PartNumber: number }[] = []
    const sendPart = async (Body: Buffer): Promise<void> => {
      if (uploadId === undefined) {
        const begun = await sendCommand(client, new sdk.CreateMultipartUploadCommand(at), signal)
        uploadId = begun.UploadId
      }
      const PartNumber = etags.length + 1
      const { ETag } = await sendCommand(
        client,
        new sdk.UploadPartCommand({ ...at, ...withMd5(Body), PartNumber, UploadId: uploadId }),
        signal,
      )
      etags.push({ ETag, PartNumber })
    }
    try {
      // All parts except the last have the same size, which some servers require.
      let rest: Buffer[] = []
      let bytes = 0
      for await (const block of blocks) {
        rest.push(block)
        bytes += block.length
        // The remainder goes into the next part, so that the last part is never empty.
        if (bytes <= PART_BYTES) continue
        const whole = Buffer.concat(rest)
        await sendPart(whole.subarray(0, PART_BYTES))
        rest = [whole.subarray(PART_BYTES)]
        bytes -= PART_BYTES
      }
      const last = Buffer.concat(rest)
      if (etags.length === 0) {
        await sendCommand(client, new sdk.PutObjectCommand({ ...at, ...withMd5(last) }), signal)
        return
      }
      await sendPart(last)
      await sendCommand(
        client,
        new sdk.CompleteMultipartUploadCommand({
          ...at,
          UploadId: uploadId,
          MultipartUpload: { Parts: etags },
        }),
        signal,
      )
    } catch (error) {
      if (uploadId !== undefined) await this.#abort(at.Key, uploadId)
      throw error
    }
  }

  /** The parts of an upload that a crash interrupted are billed until the upload is aborted. */
  async #abortUnfinished(signal: AbortSignal): Promise<void> {
    const { sdk, client, location, member } = this.#parts
    if (member === undefined) return
    const ownPrefix = `${location.prefix}etcd-${member}-`
    // MinIO lists nothing for a prefix that is not a whole key. Other servers need the prefix,
    // because they return only the first 1,000 uploads.
    for (const filter of [{ Prefix: ownPrefix }, {}]) {
      const command = new sdk.ListMultipartUploadsCommand({ Bucket: location.bucket, ...filter })
      // Some servers cannot list uploads. Backups work without this cleanup.
      const listed = await sendCommand(client, command, signal).catch(() => undefined)
      for (const { Key = '', UploadId } of listed?.Uploads ?? []) {
        const isOwn =
          Key.startsWith(ownPrefix) && parseBackupName(Key.slice(location.prefix.length))
        if (isOwn && UploadId !== undefined) await this.#abort(Key, UploadId)
      }
    }
  }

  async #abort(Key: string, UploadId: string): Promise<void> {
    const { sdk, client, location } = this.#parts
    const upload = { Bucket: location.bucket, Key, UploadId }
    // If the server is unreachable, the next start aborts the upload.
    const signal = AbortSignal.timeout(CONNECT_TIMEOUT_MS)
    await sendCommand(client, new sdk.AbortMultipartUploadCommand(upload), signal).catch(
      () => undefined,
    )
  }
}

const withMd5 = (Body: Buffer): { readonly Body: Buffer; readonly ContentMD5: string } => ({
  Body,
  ContentMD5: createHash('md5').update(Body).digest('base64'),
})
