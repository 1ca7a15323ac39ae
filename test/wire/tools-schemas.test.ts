// Goal: grpcurl, load balancers and `go tool pprof` read what we write. Method: protobufjs with their schemas, both ways.

import { fileURLToPath } from 'node:url'
import protobuf from 'protobufjs'
import { expect, test } from 'vitest'
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListRequest,
  HealthListResponse,
} from '../../src/wire/grpc-health.js'
import { ReflectionRequest, ReflectionResponse } from '../../src/wire/grpc-reflection.js'
import { Profile } from '../../src/wire/pprof.js'
import type { AnyCodec } from './codecs.js'

const directory = fileURLToPath(new URL('../../proto/grpc/', import.meta.url))
const schemas = new protobuf.Root().loadSync([
  `${directory}health/v1/health.proto`,
  `${directory}reflection/v1/reflection.proto`,
])
// The published fields that we write.
protobuf.parse(
  `syntax = "proto3"; package perftools.profiles;
  message Profile {
    repeated ValueType sample_type = 1; repeated Sample sample = 2; repeated Location location = 4;
    repeated Function function = 5; repeated string string_table = 6; int64 time_nanos = 9;
    int64 duration_nanos = 10; ValueType period_type = 11; int64 period = 12;
  }
  message ValueType { int64 type = 1; int64 unit = 2; }
  message Sample { repeated uint64 location_id = 1; repeated int64 value = 2; }
  message Location { uint64 id = 1; repeated Line line = 4; }
  message Line { uint64 function_id = 1; int64 line = 2; }
  message Function { uint64 id = 1; int64 name = 2; int64 system_name = 3; int64 filename = 4; int64 start_line = 5; }`,
  schemas,
)

const reflected = { containingType: 'a.B', extensionNumber: 3 }
const type = { type: 1, unit: 2 }

test.each<[AnyCodec, object, object?]>([
  [HealthCheckRequest as AnyCodec, { service: 'etcd' }],
  [HealthCheckResponse as AnyCodec, { status: 'NOT_SERVING' }],
  [HealthListRequest as AnyCodec, {}],
  [
    HealthListResponse as AnyCodec,
    { statuses: [{ key: 'etcd', value: { status: 'SERVING' } }] },
    { statuses: { etcd: { status: 'SERVING' } } },
  ],
  [ReflectionRequest as AnyCodec, { host: 'h', fileContainingExtension: reflected }],
  [ReflectionRequest as AnyCodec, { listServices: '' }],
  [
    ReflectionResponse as AnyCodec,
    { validHost: 'h', listServicesResponse: { service: [{ name: 'etcdserverpb.KV' }] } },
  ],
  [ReflectionResponse as AnyCodec, { errorResponse: { errorCode: 5, errorMessage: 'none' } }],
  [
    ReflectionResponse as AnyCodec,
    { allExtensionNumbersResponse: { baseTypeName: 'a.B', extensionNumber: [1, 300] } },
  ],
  [
    Profile as AnyCodec,
    {
      sampleType: [type],
      sample: [{ locationId: [1, 2], value: [3] }],
      location: [{ id: 1, line: [{ functionId: 4, line: 5 }] }],
      function: [{ id: 4, name: 1, systemName: 2, filename: 3, startLine: 6 }],
      stringTable: ['', 'cpu'],
      timeNanos: 7n,
      durationNanos: 8,
      periodType: type,
      period: 9,
    },
  ],
])('$name %j', (codec, message, shown = message) => {
  const theirs = schemas.lookupType(codec.name)
  const read = theirs.decode(codec.encode(message as never))
  const plain = theirs.toObject(read, { longs: Number, enums: String })
  expect(plain).toEqual(
    JSON.parse(
      JSON.stringify(shown, (_, value) => (typeof value === 'bigint' ? Number(value) : value)),
    ),
  )
  expect(codec.decode(new Uint8Array(theirs.encode(read).finish()))).toMatchObject(message)
})
