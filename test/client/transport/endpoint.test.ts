import { describe, expect, test } from 'vitest'
import { endpointsIn, parseEndpoint } from '../../../src/client/transport/endpoint.js'

describe('an endpoint', () => {
  test.each([
    ['127.0.0.1:2379', { host: '127.0.0.1', port: 2379 }, undefined],
    ['http://db.example:2379', { host: 'db.example', port: 2379 }, false],
    [' https://db.example:2379/ ', { host: 'db.example', port: 2379 }, true],
    ['http://[::1]:2379', { host: '::1', port: 2379 }, false],
    ['[fe80::1%eth0]:2379', { host: 'fe80::1%eth0', port: 2379 }, undefined],
    [':2379', { host: 'localhost', port: 2379 }, undefined],
    ['unix:///run/etcd.sock', { path: '/run/etcd.sock' }, undefined],
    ['unix://etcd.sock', { path: 'etcd.sock' }, undefined],
    ['unix:etcd.sock', { path: 'etcd.sock' }, undefined],
    ['unixs:///run/etcd.sock', { path: '/run/etcd.sock' }, true],
    ['HTTPS://db.example:2379', { host: 'db.example', port: 2379 }, true],
    ['Unix:///run/etcd.sock', { path: '/run/etcd.sock' }, undefined],
  ])('%s is parsed into its address and TLS mode', (text, address, isTls) => {
    expect(parseEndpoint(text)).toMatchObject({ address, isTls })
  })

  test.each([
    ['http://127.0.0.1:2379/', '127.0.0.1:2379'],
    ['unix://localhost:2379', 'localhost:2379'],
    ['unixs:///run/my etcd.sock', 'my%20etcd.sock'],
  ])('%s has the authority %s', (text, authority) => {
    expect(parseEndpoint(text)).toMatchObject({ authority })
  })

  test.each([
    ['db.example', 'missing port in address'],
    ['http://db.example', 'missing port in address'],
    ['::1:2379', 'an IPv6 address goes in brackets'],
    ['127.0.0.1:99999', 'port 99999 is above 65535'],
    ['ftp://db.example:21', 'unknown scheme "ftp"'],
    ['unix://', 'missing path of the socket'],
  ])('%s is rejected with an error that names it', (text, why) => {
    expect(() => parseEndpoint(text)).toThrow(`endpoint ${JSON.stringify(text)}: ${why}`)
  })
})

test.each([
  ['a:1,b:2', ['a:1', 'b:2']],
  [' "http://a:1", HTTP://b:2 ,', ['http://a:1', 'HTTP://b:2']],
  [
    ['a:1', '"b:2","unix:///x,y"'],
    ['a:1', 'b:2', 'unix:///x,y'],
  ],
  ['', []],
])('%j names the endpoints %j', (given, endpoints) => {
  expect(endpointsIn(given)).toEqual(endpoints)
})
