// Goal: a capture has no cost while inactive, reports each call once, and requires the root role.
import { expect, test } from 'vitest'
import { requiredPermission } from '../../../../src/api/v3/auth/method-permissions.js'
import { CaptureTap } from '../../../../src/api/v3/capture/capture-tap.js'
import type { RpcMethod, UnaryCall } from '../../../../src/ports/rpc.js'
import type { CapturedCall } from '../../../../src/wire/capturepb.js'
import { PutRequest, PutResponse } from '../../../../src/wire/rpc.js'
import { PlayedCall } from '../played-call.js'

const put = {
  kind: 'unary',
  path: '/etcdserverpb.KV/Put',
  request: PutRequest,
  response: PutResponse,
  handle: (_request: unknown, call: UnaryCall<unknown>) => {
    call.reply({})
    call.fail({ status: 13, message: 'too late' })
  },
} as unknown as RpcMethod

function call(method: RpcMethod | undefined): void {
  if (method?.kind !== 'unary') throw new Error('it is the method above')
  const request = PutRequest.create({ key: Buffer.from('k'), value: Buffer.from('secret') })
  method.handle(request, new PlayedCall(PutResponse) as never, PutRequest.encode(request))
}

test('wraps a handler only while a capture is listening', () => {
  const member = { currentRevision: 7 } as never
  const tap = new CaptureTap({ member, nowMs: () => 0 })
  const [method] = tap.wrap([put])
  expect(method?.handle).toBe(put.handle)
  const seen: CapturedCall[] = []
  const stops = [tap.listen((one) => seen.push(one)), tap.listen(() => undefined)]
  call(method)
  for (const stop of stops) stop()
  call(method)
  expect(method?.handle).toBe(put.handle)
  expect(seen).toMatchObject([{ method: put.path, client: 1, status: 0, revision: 7 }])
  expect(PutRequest.decode(seen[0]?.request ?? new Uint8Array(0)).value).toEqual(
    new Uint8Array(Buffer.from('6')),
  )
})

test('a capture requires the root role', () => {
  expect(requiredPermission('/capturepb.Capture/Calls', {})).toEqual({ operation: 'any-admin' })
})
