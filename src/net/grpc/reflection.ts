import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RpcMethod, StreamCall } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import {
  ReflectionRequest,
  ReflectionResponse,
  type ReflectionResponseInit,
} from '../../wire/grpc-reflection.js'
import { MethodTable } from './request-headers.js'
import { STATUS } from './status.js'
import { bidiStreamMethod } from './typed-methods.js'

/** An encoded FileDescriptorProto, with the names of the files that it imports. */
type DescriptorFile = Readonly<{ base64: string; dependencies: readonly string[] }>

/** The schemas of the services, made by the build from `proto/` (tools/build/descriptors.mjs). */
interface DescriptorIndex {
  /** By name. */
  readonly files: ReadonlyMap<string, DescriptorFile>
  /** Name of the file by the full name of a message, enum, field, service or method. */
  readonly fileOfSymbol: ReadonlyMap<string, string>
}

/** Read on the first request, because few clients use reflection. */
const readDescriptors = (): string =>
  readFileSync(join(import.meta.dirname, 'descriptors.json'), 'utf8')

function parseDescriptors(json: string): DescriptorIndex {
  const { files, fileOfSymbol } = JSON.parse(json) as {
    readonly files: readonly (readonly [string, DescriptorFile])[]
    readonly fileOfSymbol: readonly (readonly [string, string])[]
  }
  return { files: new Map(files), fileOfSymbol: new Map(fileOfSymbol) }
}

interface ReflectionOptions {
  /** The server's other methods, whose services reflection lists. */
  readonly methods: readonly RpcMethod[]
  /** Returns the descriptors as JSON. Default: reads the file next to the bundle. */
  readonly read?: () => string
}

type ResponseBody = Omit<ReflectionResponseInit, 'validHost' | 'originalRequest'>

/** Server reflection, v1 and v1alpha: tools like grpcurl learn from it what the server offers. */
export function reflectionMethods(options: ReflectionOptions): readonly RpcMethod[] {
  const paths = ['v1', 'v1alpha'].map(
    (version) => `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
  )
  const services = [
    ...new MethodTable(options.methods).services,
    ...paths.map((path) => path.slice(1, path.lastIndexOf('/'))),
  ].sort()
  let index: DescriptorIndex | undefined
  const respond = (request: ReflectionRequest): ResponseBody => {
    index ??= parseDescriptors((options.read ?? readDescriptors)())
    return reflectionResponse(request, index, services)
  }
  return paths.map((path) =>
    bidiStreamMethod({
      path,
      request: ReflectionRequest as Codec<ReflectionRequest, never>,
      response: ReflectionResponse as unknown as Codec<never, ReflectionResponseInit>,
      handle: (call: StreamCall<ReflectionResponseInit>) => {
        const sent = new Set<string>()
        return {
          onRequest: (request) => {
            const found = withoutFilesSent(respond(request), sent)
            call.send({ ...found, validHost: request.host, originalRequest: request })
          },
          onRequestsEnd: () => call.end(),
        }
      },
    }),
  )
}

/** The names of a file and all its dependencies, so that none is sent twice on a stream. */
interface FoundFiles {
  readonly names: readonly string[]
  readonly index: DescriptorIndex
}

function withoutFilesSent(
  body: ResponseBody & { found?: FoundFiles },
  sent: Set<string>,
): ResponseBody {
  const { found, ...rest } = body
  if (found === undefined) return rest
  const fileDescriptorProto: Uint8Array[] = []
  for (const [at, name] of found.names.entries()) {
    // The requested file is always sent.
    if (at > 0 && sent.has(name)) continue
    sent.add(name)
    const file = found.index.files.get(name)
    if (file !== undefined) fileDescriptorProto.push(Buffer.from(file.base64, 'base64'))
  }
  return { fileDescriptorResponse: { fileDescriptorProto } }
}

function reflectionResponse(
  request: ReflectionRequest,
  index: DescriptorIndex,
  services: readonly string[],
): ResponseBody & { found?: FoundFiles } {
  if (request.listServices !== undefined) {
    return { listServicesResponse: { service: services.map((name) => ({ name })) } }
  }
  if (request.fileByFilename !== undefined) return findFile(request.fileByFilename, index)
  if (request.fileContainingSymbol !== undefined) {
    return findFile(index.fileOfSymbol.get(request.fileContainingSymbol), index)
  }
  if (request.allExtensionNumbersOfType !== undefined) {
    const baseTypeName = request.allExtensionNumbersOfType
    if (!index.fileOfSymbol.has(baseTypeName)) return NOT_FOUND
    return { allExtensionNumbersResponse: { baseTypeName, extensionNumber: [] } }
  }
  // None of our schemas declares an extension.
  if (request.fileContainingExtension !== undefined) return NOT_FOUND
  const errorMessage = 'the request asks for nothing'
  return { errorResponse: { errorCode: STATUS.INVALID_ARGUMENT, errorMessage } }
}

const NOT_FOUND: ResponseBody = {
  errorResponse: { errorCode: STATUS.NOT_FOUND, errorMessage: 'proto: not found' },
}

function findFile(
  name: string | undefined,
  index: DescriptorIndex,
): ResponseBody & { found?: FoundFiles } {
  if (name === undefined || !index.files.has(name)) return NOT_FOUND
  const names = [name]
  for (const each of names) {
    for (const needed of index.files.get(each)?.dependencies ?? []) {
      if (!names.includes(needed)) names.push(needed)
    }
  }
  return { found: { names, index } }
}
