// Goal: `--check-config` finds what would fail a start, and changes nothing. Method: check
// configurations whose files are in an empty directory, and whose client port is taken.
import { once } from 'node:events'
import { readdirSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkConfig } from '../../../src/cmd/etcd/check-config.js'
import { createDirectory } from '../../config/every-flag/running.js'
import { configOf, given } from '../../config/given.js'
import { issue } from '../../platform/tls/issuer.js'

const ignore = (): void => undefined
const log = { isDebugEnabled: false, debug: ignore, info: ignore, warn: ignore, error: ignore }
const check = (flags: readonly string[], environment = {}): Promise<void> =>
  checkConfig(configOf(given(flags)), environment, log)
const listen = (url: string) => [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`]

test('only the flag asks for a check, also with a configuration file', () => {
  const files = { c: 'check-config: true' }
  expect(given(['--check-config', '--config-file=c'], {}, files)).toMatchObject({
    isCheckOnly: true,
  })
  expect(given(['--config-file=c'], {}, files)).toMatchObject({ isCheckOnly: false })
  expect(given([], { ETCD_CHECK_CONFIG: 'true' })).toMatchObject({ isCheckOnly: false })
})

test('a check needs no port, and creates no file', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const directory = createDirectory()
  const paths = ['data-dir', 'wal-dir', 'backup-dir', 'audit-log']
  await check([
    ...paths.map((name) => `--${name}=${join(directory, name)}`),
    ...listen(`https://127.0.0.1:${(server.address() as AddressInfo).port}`),
    ...['--listen-peer-urls=https://127.0.0.1:1', '--auto-tls', '--peer-auto-tls'],
  ])
  expect(readdirSync(directory)).toEqual([])
})

test('a check reads the files that the settings name', async () => {
  const directory = createDirectory()
  const [certFile, keyFile, none] = ['cert', 'key', 'none'].map((name) => join(directory, name))
  const { cert, key } = await issue('server', {})
  writeFileSync(String(certFile), cert)
  writeFileSync(String(keyFile), key)
  const tls = [...listen('https://127.0.0.1:1'), `--cert-file=${certFile}`, `--key-file=${keyFile}`]
  await check(tls)
  await expect(check([...tls, `--key-file=${none}`])).rejects.toThrow(none)
  const list = [`--trusted-ca-file=${certFile}`, `--client-crl-file=${none}`]
  await expect(check([...tls, ...list])).rejects.toThrow('cannot read the revocation list')
  const jwt = `--auth-token=jwt,sign-method=RS256,priv-key=${none}`
  await expect(check([jwt])).rejects.toThrow('invalid auth options')
  await expect(check([], { ETCD_ROOT_PASSWORD_FILE: none })).rejects.toThrow(none)
})
