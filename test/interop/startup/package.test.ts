// Goal: the published package can be installed and used. Method: npm installs the tarball into an
// empty directory without install scripts; a member is started from there, queried through both
// APIs, and stopped by SIGTERM.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const run = (cwd: string, command: string, ...words: string[]) =>
  spawnSync(command, words, { cwd, encoding: 'utf8' })

describeWith(['daemon'], 'the packed package', () => {
  // Outside the checkout: Node.js would find its packages there.
  const folder = mkdtempSync(join(tmpdir(), 'etcd-package-'))
  const useInstalled = join(ROOT, 'tools/package/use-installed.mjs')

  beforeAll(() => {
    run(ROOT, 'npm', 'pack', '--ignore-scripts', '--pack-destination', folder)
    const [tarball = ''] = readdirSync(folder)
    writeFileSync(join(folder, 'package.json'), '{"name":"try","version":"1.0.0"}')
    const install = ['install', '--ignore-scripts', '--no-audit', '--prefer-offline']
    const { status, stderr } = run(folder, 'npm', ...install, `./${tarball}`)
    expect(status, stderr).toBe(0)
    expect(stderr).not.toContain('EBADENGINE')
  })
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  test('serves both APIs and exits on a signal', () => {
    const { stdout } = run(folder, process.execPath, useInstalled, folder, 'node_modules/.bin/etcd')
    expect(stdout).toBe('put, get, etcdctl, v2 and SIGTERM are right\n')
  })

  test('exits when the npx process that started it gets a signal', () => {
    const { stdout } = run(folder, process.execPath, useInstalled, folder, 'npx', 'etcd')
    expect(stdout).toBe('put, get, etcdctl, v2 and SIGTERM are right\n')
  })

  test('has etcdctl for both APIs', () => {
    const ask = (api: string, ...words: string[]) =>
      run(folder, 'env', `ETCDCTL_API=${api}`, 'node_modules/.bin/etcdctl', ...words).stdout
    expect(ask('3', 'version')).toMatch(/^etcdctl version: [\d.]+\nAPI version: 3\.\d\n$/)
    expect(ask('2', '--version')).toMatch(/^etcdctl version: [\d.]+\nAPI version: 2\n$/)
  })

  test('exports an embeddable member and a client, with their types', () => {
    const program = `import { Etcd, type EtcdOptions } from 'etcd-server'
      const options: EtcdOptions = { dataDir: 'd', listenClientUrls: ['http://127.0.0.1:0'] }
      export const url: Promise<string> = Etcd.start(options).then((etcd) => etcd.clientUrl)
      // @ts-expect-error A list is no text.
      options satisfies { listenClientUrls: string }
      import { connect, METHODS } from 'etcd-server/client'
      const client = connect({ endpoints: ['127.0.0.1:1'] })
      export const value: Promise<string | undefined> = client.get('a').then((one) => one?.value)
      export const names = async (): Promise<string[]> =>
        (await client.rpc.call(METHODS.memberList, {})).members.map(({ name }) => name)
      import { Client, credentials } from '@grpc/grpc-js'
      import { overGrpcJs } from 'etcd-server/client/grpc-js'
      const channel = new Client('127.0.0.1:1', credentials.createInsecure())
      export const other = connect({ transport: overGrpcJs(channel) })
      // @ts-expect-error Values are text or bytes.
      void client.put('a', 1)`
    writeFileSync(join(folder, 'program.mts'), program)
    const tsc = join(ROOT, 'node_modules/.bin/tsc')
    const flags = ['--noEmit', '--strict', '--module', 'nodenext', '--types', 'node']
    const types = ['--typeRoots', join(ROOT, 'node_modules/@types')]
    expect(run(folder, tsc, ...flags, ...types, 'program.mts')).toMatchObject({
      stdout: '',
      status: 0,
    })
  })

  test('has the licences of the code that is bundled', () => {
    const bundle = readdirSync(join(folder, 'node_modules/etcd-server/dist/bundle'))
    expect(bundle).toContain('NOTICES.txt')
    expect(bundle.filter((name) => name.endsWith('.ts'))).toEqual([])
  })
})
