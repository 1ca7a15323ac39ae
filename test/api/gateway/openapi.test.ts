// Goal: the OpenAPI document covers every method of the gateway. Method: generate a document from
// all gateway paths and all codecs in src/wire.
import { expect, test } from 'vitest'
import { openApiDocument } from '../../../src/api/gateway/openapi.js'
import { METHOD_OF_PATH } from '../../../src/api/gateway/paths.js'
import type { RpcMethod } from '../../../src/ports/rpc.js'
import type { Codec } from '../../../src/wire/codec.js'
import * as overview from '../../../src/wire/overviewpb.js'
import * as rpc from '../../../src/wire/rpc.js'

const codecs = new Map(
  [...Object.values(rpc), ...Object.values(overview)].flatMap((value) =>
    value !== null && typeof value === 'object' && 'fields' in value
      ? [[(value as Codec<unknown, unknown>).name, value as Codec<unknown, unknown>] as const]
      : [],
  ),
)

test('every message and enum of the API can be described', () => {
  const paths = [...METHOD_OF_PATH.values()]
  const methods = [...codecs.values()].map((codec, at) => ({
    path: paths[at % paths.length],
    kind: 'unary',
    request: codec,
    response: codec,
  }))
  for (const method of methods) {
    const { components } = openApiDocument([method as unknown as RpcMethod])
    const { schemas } = components as { readonly schemas: object }
    expect(schemas).toHaveProperty([method.request.name])
  }
  expect(codecs.has('overviewpb.HistoryResponse') && codecs.has('etcdserverpb.TxnRequest')).toBe(
    true,
  )
})
