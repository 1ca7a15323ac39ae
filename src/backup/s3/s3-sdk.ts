import type { IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

/**
 * The part of `@aws-sdk/client-s3` that backups use. The package is large and rarely needed, so it
 * is an optional peer dependency, and this code must compile without it.
 */

/** A request, typed by its response. */
export interface S3Command<Response> {
  readonly response?: Response
  readonly middlewareStack: {
    add(
      middleware: (next: HttpHandler) => HttpHandler,
      position: { readonly step: 'deserialize'; readonly priority: 'low' },
    ): void
  }
}

/** Creates a request from parameters that are named as in the S3 API. */
type Request<Response = unknown> = new (
  parameters: Readonly<Record<string, unknown>>,
) => S3Command<Response>

/** Sends one HTTP request, and resolves when the headers of its response have arrived. */
type HttpHandler = (call: {
  readonly request: { readonly body: unknown }
}) => Promise<{ readonly response: { readonly body: IncomingMessage } }>

export interface S3Client {
  send<Response>(
    command: S3Command<Response>,
    options: { readonly abortSignal: AbortSignal },
  ): Promise<Response>
  destroy(): void
  readonly config?: {
    /** Rejects if AWS's settings name no region. */
    readonly region?: () => Promise<string>
    /** The endpoint from AWS's environment variables and configuration files. */
    readonly serviceConfiguredEndpoint?: () => Promise<string | undefined>
  }
}

interface ObjectPage {
  readonly Contents?: readonly { readonly Key?: string; readonly Size?: number }[]
  readonly IsTruncated?: boolean
  readonly NextContinuationToken?: string
}

interface UploadPage {
  readonly Uploads?: readonly { readonly Key?: string; readonly UploadId?: string }[]
}

export interface S3Sdk {
  readonly S3Client: new (settings: Readonly<Record<string, unknown>>) => S3Client
  readonly AbortMultipartUploadCommand: Request
  readonly CompleteMultipartUploadCommand: Request
  readonly CreateMultipartUploadCommand: Request<{ readonly UploadId?: string }>
  readonly DeleteObjectCommand: Request
  readonly GetObjectCommand: Request<{ readonly Body?: IncomingMessage }>
  readonly ListMultipartUploadsCommand: Request<UploadPage>
  readonly ListObjectsV2Command: Request<ObjectPage>
  readonly PutObjectCommand: Request
  readonly UploadPartCommand: Request<{ readonly ETag?: string }>
}

const PACKAGE = '@aws-sdk/client-s3'

/**
 * Where `npm install --global` puts packages. The archive and the Debian package include the SDK.
 */
const GLOBAL_DIRECTORIES = [join(dirname(process.execPath), '../lib'), '/usr/local/lib', '/usr/lib']

/** Loads the package. Throws an Error that says how to install it when it is missing. */
export function loadS3Sdk(
  directories: readonly string[] = [import.meta.dirname, ...GLOBAL_DIRECTORIES],
): S3Sdk {
  const require = createRequire(import.meta.url)
  try {
    return require(require.resolve(PACKAGE, { paths: [...directories] })) as S3Sdk
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    throw new Error(
      `backups in S3 need the package ${PACKAGE}: npm install --global ${PACKAGE}, or without ` +
        '--global in the project that has etcd-server installed',
    )
  }
}
