// Goal: minor settings reach the configuration under each of their names. Method: parse command
// lines.
import { expect, test } from 'vitest'
import { configOf, given } from './given.js'

const PEERS = '--initial-advertise-peer-urls='

test.each([
  ['http://127.0.0.1:1,http://10.1.2.3:1', '10.1.2.3'],
  ['http://[::1]:1,http://[2001:db8::1]:1', '2001:db8::1'],
  ['http://0.0.0.0:1,http://localhost:1,http://[::]:1,http://[::ffff:127.0.0.1]:1', undefined],
])('with advertised URLs %s, the local address for peer calls is %s', (urls, address) => {
  const config = (...flags: readonly string[]) =>
    configOf(given([`${PEERS}${urls}`, '--initial-cluster=default=http://a:1', ...flags]))
  expect(config('--feature-gates=SetMemberLocalAddr=true').peerLocalAddress).toBe(address)
  expect(config('--experimental-set-member-localaddr').peerLocalAddress).toBe(address)
  expect(config().peerLocalAddress).toBeUndefined()
})

test('--v2-deprecation=write-only disables the v2 API', () => {
  expect(configOf(given([]))).toMatchObject({ enableV2: true, v2Deprecation: 'not-yet' })
  const config = configOf(given(['--v2-deprecation=write-only']))
  expect(config).toMatchObject({ enableV2: false, v2Deprecation: 'write-only' })
})

test.each([
  ['--bootstrap-defrag-threshold-megabytes=3', { bootstrapDefragmentationBytes: 3 * 1024 ** 2 }],
  [
    '--experimental-bootstrap-defrag-threshold-megabytes=3',
    { bootstrapDefragmentationBytes: 3 * 1024 ** 2 },
  ],
  ['--experimental-stop-grpc-service-on-defrag', { stopGrpcOnDefragmentation: true }],
  ['--feature-gates=StopGRPCServiceOnDefrag=true', { stopGrpcOnDefragmentation: true }],
])('%s', (flag, wanted) => {
  const outcome = given([flag])
  expect(configOf(outcome)).toMatchObject(wanted)
  expect(JSON.stringify(outcome)).not.toContain('no effect')
})
