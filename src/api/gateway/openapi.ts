/** The OpenAPI 3.1 description of the JSON gateway, generated from the codecs' field tables. */
import { exhaustive } from '../../base/invariant.js'
import { SERVER_VERSION } from '../../base/version.js'
import type { RpcMethod } from '../../ports/rpc.js'
import type { Field } from '../../wire/codec.js'
import { enumNameOf, jsonFieldsOf } from './json-names.js'
import type { MessageTable } from './json-request.js'
import { METHOD_OF_PATH } from './paths.js'

type Json = Readonly<Record<string, unknown>>

const reference = (name: string): Json => ({ $ref: `#/components/schemas/${name}` })
const json = (schema: Json): Json => ({ 'application/json': { schema } })

/** Schemas by name; each message and enum is described once. */
class Schemas {
  readonly byName: Record<string, Json> = {}

  message(table: MessageTable): Json {
    const { name } = table
    if (this.byName[name] === undefined) {
      // Register the name before the fields: messages may be recursive.
      this.byName[name] = {}
      const fields = jsonFieldsOf(table).map(({ name: key, field }) => [key, this.#field(field)])
      this.byName[name] = { type: 'object', properties: Object.fromEntries(fields) as Json }
    }
    return reference(name)
  }

  #field(field: Field<unknown>): Json {
    const one = this.#value(field)
    return field.presence === 'repeated' ? { type: 'array', items: one } : one
  }

  #value(field: Field<unknown>): Json {
    switch (field.scalar) {
      case 'message':
        return field.message === undefined ? {} : this.message(field.message())
      case 'enum':
        return this.#enum(field.names ?? [])
      case 'bytes':
        return { type: 'string', contentEncoding: 'base64' }
      case 'string':
      case 'text':
        return { type: 'string' }
      case 'bool':
        return { type: 'boolean' }
      case 'uint32':
      case 'int32':
        return { type: 'integer', format: field.scalar }
      case 'counter':
      case 'id':
        return { type: 'string', format: 'uint64', pattern: '^\\d+$' }
      case 'signedCounter':
      case 'signedId':
        return { type: 'string', format: 'int64', pattern: '^-?\\d+$' }
      default:
        return exhaustive(field.scalar)
    }
  }

  #enum(names: readonly string[]): Json {
    const name = enumNameOf(names)
    this.byName[name] = { type: 'string', enum: names }
    return reference(name)
  }
}

const ERROR: Json = {
  type: 'object',
  required: ['error', 'code', 'message'],
  properties: {
    error: { type: 'string' },
    code: { type: 'integer', description: 'The gRPC status code.' },
    message: { type: 'string' },
  },
}

function operation(path: string, method: RpcMethod, schemas: Schemas): Json {
  const [, service = '', name = ''] = method.path.split('/')
  const isStream = method.kind !== 'unary'
  const result = schemas.message(method.response)
  const response = isStream ? { type: 'object', properties: { result } } : result
  const description = isStream
    ? 'A stream of these objects, one per line.'
    : 'A successful response.'
  return {
    // Two paths may lead to one method.
    operationId: path.replace(/\W+/g, '_'),
    summary: `${service}.${name}`,
    tags: [service],
    requestBody: { required: true, content: json(schemas.message(method.request)) },
    responses: {
      200: { description, content: json(response) },
      default: { description: 'An error response.', content: json(reference('Error')) },
    },
  }
}

/** `methods` are those that the gateway calls. */
export function openApiDocument(methods: readonly RpcMethod[]): Json {
  const byPath = new Map(methods.map((method) => [method.path, method]))
  const schemas = new Schemas()
  const paths: Record<string, Json> = {}
  for (const [path, name] of METHOD_OF_PATH) {
    const method = byPath.get(name)
    if (method !== undefined) paths[`/v3/${path}`] = { post: operation(path, method, schemas) }
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'etcd v3 API as JSON',
      version: SERVER_VERSION,
      description:
        'Keys and values are base64. 64-bit integers are strings in responses; requests may use ' +
        'strings or numbers. Responses omit fields with zero values.',
    },
    servers: [{ url: '/' }],
    security: [{}, { token: [] }],
    paths,
    components: {
      schemas: { Error: ERROR, ...schemas.byName },
      securitySchemes: {
        token: {
          type: 'apiKey',
          in: 'header',
          name: 'Authorization',
          description: 'The token that /v3/auth/authenticate returns.',
        },
      },
    },
  }
}
