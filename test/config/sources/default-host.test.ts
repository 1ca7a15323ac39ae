// Goal: the detected default host is advertised only if no other is configured. Method: a fake
// detector and a fake routing table.
import { networkInterfaces } from 'node:os'
import { expect, test } from 'vitest'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import { detectDefaultHost } from '../../../src/config/sources/default-host.js'
import { configOf } from '../given.js'

function advertised(...argv: readonly string[]): readonly string[] {
  const outcome = parseServerConfig(
    argv,
    {},
    () => '',
    () => '10.1.2.3',
  )
  return configOf(outcome).initialAdvertisePeerUrls.map((url) => url.text)
}

test('a listener on all addresses advertises the detected host, unless a flag says otherwise', () => {
  const open = '--listen-peer-urls=http://0.0.0.0:7'
  expect(advertised(open)).toEqual(['http://10.1.2.3:7'])
  expect(advertised(open, '--initial-advertise-peer-urls=http://a:1')).toEqual(['http://a:1'])
  expect(advertised()).toEqual(['http://localhost:2380'])
  expect(advertised('--listen-peer-urls=http://127.0.0.1:7')).toEqual(['http://localhost:2380'])
})

test('the interface of the default route is looked up', () => {
  const [name = 'none', addresses = []] = Object.entries(networkInterfaces())[0] ?? []
  const expected = addresses.find((address) => address.family === 'IPv4')?.address
  const header = 'Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\n'
  const route = (iface: string, destination: string): string =>
    `${header}${iface}\t${destination}\t0\t3\t0\t0\t0\t00000000\n`
  expect(detectDefaultHost(() => route(name, '00000000'))).toBe(expected)
  expect(detectDefaultHost(() => route(name, '0000000A'))).toBeUndefined()
  expect(
    detectDefaultHost(() => {
      throw new Error('no file')
    }),
  ).toBeUndefined()
})
