import { createHash } from 'node:crypto'
import { homedir } from 'node:os'
import { failureText } from '../../base/failure-text.js'
import { parseBackupName } from './backup-names.js'
import type { BackupTarget, NextPart } from './backup-target.js'
import { parseS3Location, type S3Location } from './s3-location.js'
import { loadS3Sdk, type S3Client, type S3Sdk } from './s3-sdk.js'
import { assertSummed, SUM_BYTES, withSum } from './summed.js'

/** Bytes of one part of an upload, and what an upload keeps in memory. S3 takes 10,000 parts. */
const PART_BYTES = 8 * 1024 * 1024

/** How long a connection may take, ms. */
const CONNECT_MS = 5000
/** How long a server may be silent, ms. */
const SILENT_MS = 30_000

/** How often a download that broke off goes on where it was. */
const RESUMES_MAX = 5

/** Opens `s3://bucket/prefix`; `member` is the one that writes there. */
export async function openS3Target(location: string, member?: string): Promise<BackupTarget> {
  const sdk = loadS3Sdk()
  setMissingHome()
  const parsed = parseS3Location(location, await configuredEndpoint(sdk))
  const client = new sdk.S3Client({
    forcePathStyle: parsed.isPathStyle,
    ...(parsed.endpoint !== undefined && { endpoint: parsed.endpoint }),
    ...(parsed.region !== undefined && { region: parsed.region }),
    // Many servers know only MD5, and each file has a SHA-256 of its own.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // Without these a call to a server that went silent would never end, nor would a stop.
    requestHandler: { connectionTimeout: CONNECT_MS, socketTimeout: SILENT_MS },
  })
  return new S3Target({ sdk, client, location: parsed, member })
}

/** The endpoint that AWS's variables and configuration file name, as the package reads them. */
async function configuredEndpoint(sdk: S3Sdk): Promise<string | undefined> {
  const client = new sdk.S3Client({})
  try {
    const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = process.env
    // Versions of the package before 2025 read it later, and do not say it.
    const { serviceConfiguredEndpoint: ask } = client.config ?? {}
    return ask === undefined ? (AWS_ENDPOINT_URL_S3 ?? AWS_ENDPOINT_URL) : await ask()
  } finally {
    client.destroy()
  }
}

/** The package looks for AWS's files in the home, and fails where a user has none. */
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
  readonly shown: string
  readonly #parts: S3TargetParts
  #cleaned: Promise<void> | undefined

  constructor(parts: S3TargetParts) {
    this.#parts = parts
    this.shown = `s3://${parts.location.bucket}/${parts.location.prefix}`
  }

  async list(signal?: AbortSignal): Promise<readonly string[]> {
    const { sdk, client, location } = this.#parts
    const names: string[] = []
    let ContinuationToken: string | undefined
    do {
      const page = await client.send(
        new sdk.ListObjectsV2Command({
          Bucket: location.bucket,
          Prefix: `${location.prefix}etcd-`,
          ...(ContinuationToken !== undefined && { ContinuationToken }),
        }),
        { ...(signal && { abortSignal: signal }) },
      )
      for (const { Key = '' } of page.Contents ?? []) names.push(Key.slice(location.prefix.length))
      ContinuationToken = page.IsTruncated === true ? page.NextContinuationToken : undefined
    } while (ContinuationToken !== undefined)
    return names
  }

  async write(name: string, next: NextPart, signal: AbortSignal): Promise<number> {
    this.#cleaned ??= this.#abortUnfinished(signal)
    await this.#cleaned
    const bytes = await this.#upload(name, withSum(next, signal), signal)
    try {
      await assertSummed(this.read(name, signal), this.shown + name)
    } catch (error) {
      // A stop ends only the reading: the server has compared each part with its MD5.
      if (!signal.aborted) await this.remove(name)
      throw error
    }
    return bytes - SUM_BYTES
  }

  async *read(name: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    let bytes = 0
    for (let resumes = 0; ; ) {
      try {
        for await (const part of await this.#body(name, bytes, signal)) {
          bytes += part.length
          yield part
        }
        return
      } catch (error) {
        // What never began has a reason that another try does not change.
        if (bytes === 0 || signal?.aborted === true) throw error
        resumes += 1
        if (resumes <= RESUMES_MAX) continue
        throw new Error(
          `the download of ${this.shown}${name} broke off after ${bytes} bytes, ${resumes} times ` +
            `in all (${failureText(error)}): see to the connection, and run the command again`,
          { cause: error },
        )
      }
    }
  }

  /** The content of a file from a place on. */
  async #body(
    name: string,
    start: number,
    signal: AbortSignal | undefined,
  ): Promise<AsyncIterable<Uint8Array>> {
    const { sdk, client } = this.#parts
    const range = start === 0 ? {} : { Range: `bytes=${start}-` }
    const command = new sdk.GetObjectCommand({ ...this.#at(name), ...range })
    const { Body } = await client.send(command, { ...(signal && { abortSignal: signal }) })
    if (Body === undefined) throw new Error(`${this.shown}${name} has no content`)
    return Body
  }

  async remove(name: string): Promise<void> {
    const { sdk, client } = this.#parts
    await client.send(new sdk.DeleteObjectCommand(this.#at(name)))
  }

  close(): void {
    this.#parts.client.destroy()
  }

  #at(name: string): { readonly Bucket: string; readonly Key: string } {
    const { bucket, prefix } = this.#parts.location
    return { Bucket: bucket, Key: prefix + name }
  }

  /** A small file in one request, a larger one in parts of which one is in memory. */
  async #upload(
    name: string,
    blocks: AsyncIterable<Buffer>,
    abortSignal: AbortSignal,
  ): Promise<number> {
    const { sdk, client } = this.#parts
    const at = this.#at(name)
    let uploadId: string | undefined
    const etags: { readonly ETag: string | undefined; readonly PartNumber: number }[] = []
    const sendPart = async (Body: Buffer): Promise<void> => {
      if (uploadId === undefined) {
        const begun = await client.send(new sdk.CreateMultipartUploadCommand(at), { abortSignal })
        uploadId = begun.UploadId
      }
      const PartNumber = etags.length + 1
      const { ETag } = await client.send(
        new sdk.UploadPartCommand({ ...at, ...summed(Body), PartNumber, UploadId: uploadId }),
        { abortSignal },
      )
      etags.push({ ETag, PartNumber })
    }
    let total = 0
    try {
      // All parts but the last have one size: some servers refuse others.
      let rest: Buffer[] = []
      let bytes = 0
      for await (const block of blocks) {
        rest.push(block)
        bytes += block.length
        total += block.length
        // What is left over goes into the next one, so that the last is never empty.
        if (bytes <= PART_BYTES) continue
        const whole = Buffer.concat(rest)
        await sendPart(whole.subarray(0, PART_BYTES))
        rest = [whole.subarray(PART_BYTES)]
        bytes -= PART_BYTES
      }
      const last = Buffer.concat(rest)
      if (etags.length === 0) {
        await client.send(new sdk.PutObjectCommand({ ...at, ...summed(last) }), { abortSignal })
        return total
      }
      await sendPart(last)
      await client.send(
        new sdk.CompleteMultipartUploadCommand({
          ...at,
          UploadId: uploadId,
          MultipartUpload: { Parts: etags },
        }),
        { abortSignal },
      )
    } catch (error) {
      if (uploadId !== undefined) await this.#abort(at.Key, uploadId)
      throw error
    }
    return total
  }

  /** Parts of an upload that a crash cut off would be paid for until they are given up. */
  async #abortUnfinished(abortSignal: AbortSignal): Promise<void> {
    const { sdk, client, location, member } = this.#parts
    const own = { Bucket: location.bucket, Prefix: `${location.prefix}etcd-${member}-` }
    // Some servers do not list them: backups go on without.
    const listed = await client
      .send(new sdk.ListMultipartUploadsCommand(own), { abortSignal })
      .catch(() => undefined)
    for (const { Key = '', UploadId } of listed?.Uploads ?? []) {
      const parsed = parseBackupName(Key.slice(location.prefix.length))
      if (parsed?.member === member && UploadId !== undefined) await this.#abort(Key, UploadId)
    }
  }

  async #abort(Key: string, UploadId: string): Promise<void> {
    const { sdk, client, location } = this.#parts
    const upload = { Bucket: location.bucket, Key, UploadId }
    // The server may be away: then the next start does it.
    const abortSignal = AbortSignal.timeout(CONNECT_MS)
    await client
      .send(new sdk.AbortMultipartUploadCommand(upload), { abortSignal })
      .catch(() => undefined)
  }
}

const summed = (Body: Buffer): { readonly Body: Buffer; readonly ContentMD5: string } => ({
  Body,
  ContentMD5: createHash('md5').update(Body).digest('base64'),
})
