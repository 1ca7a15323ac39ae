/** Tests proxy selection, with a table of environment variables as grpc-go interprets them. */
import { expect, test } from 'vitest'
import { proxyTo } from '../../../src/client/transport/proxy-settings.js'

const proxied = (target: string, environment: Record<string, string>): string | undefined => {
  const [, host = '', port] = /^(.*):(\d+)$/.exec(target) ?? []
  return proxyTo({ host, port: Number(port) }, environment)?.name
}

test.each([
  ['db.example:2379', { HTTPS_PROXY: 'http://proxy:3128' }, 'proxy:3128'],
  ['db.example:2379', { https_proxy: 'low:1', HTTPS_PROXY: 'high:1' }, 'low:1'],
  ['db.example:2379', { HTTP_PROXY: 'http://proxy:3128' }, undefined],
  ['localhost:2379', { HTTPS_PROXY: 'proxy:3128' }, undefined],
  ['127.0.0.7:2379', { HTTPS_PROXY: 'proxy:3128' }, undefined],
  ['::1:2379', { HTTPS_PROXY: 'proxy:3128' }, undefined],
])('%s with %j is reached through %s', (target, environment, proxy) => {
  expect(proxied(target, environment)).toBe(proxy)
})

test.each([
  ['db.example:2379', 'db.example', true],
  ['a.db.example:2379', 'db.example', true],
  ['adb.example:2379', 'db.example', false],
  ['db.example:2379', '.db.example', false],
  ['a.db.example:2379', ' *.DB.example ', true],
  ['db.example:2379', 'other, db.example:2379', true],
  ['db.example:2379', 'db.example:2380', false],
  ['10.1.2.3:2379', '10.0.0.0/8', true],
  ['11.1.2.3:2379', '10.0.0.0/8', false],
  ['10.1.2.3:2379', '10.1.2.3:2379', true],
  ['fd00::5:2379', 'fd00::/8', true],
  ['db.example:2379', '*', true],
  ['db.example:2379', ',:80,10.0.0.0/99', false],
])('%s with NO_PROXY=%s is reached directly: %s', (target, exceptions, isDirect) => {
  const environment = { HTTPS_PROXY: 'proxy:3128', NO_PROXY: exceptions }
  expect(proxied(target, environment) === undefined).toBe(isDirect)
})

test('proxy credentials are sent, and a malformed proxy URL is rejected', () => {
  const server = { host: 'db.example', port: 2379 }
  const proxy = proxyTo(server, { HTTPS_PROXY: 'http://ann:p%40ss@[fd00::1]:3128' })
  expect(proxy).toMatchObject({ host: 'fd00::1', port: 3128, name: '[fd00::1]:3128' })
  expect(Buffer.from(proxy?.authorization?.slice(6) ?? '', 'base64').toString()).toBe('ann:p@ss')
  expect(proxyTo(server, { HTTPS_PROXY: 'http://proxy' })?.port).toBe(80)
  expect(() => proxyTo(server, { HTTPS_PROXY: 'socks5://secret@proxy:1' })).toThrow(
    /^HTTPS_PROXY is not of the form http:\/\/host:port$/,
  )
})
