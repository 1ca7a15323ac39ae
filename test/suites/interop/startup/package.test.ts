// Goal: the published package can be installed and used. Method: npm installs the tarball into an
// empty directory without install scripts; a member is started from there, queried through both
// APIs, and stopped by SIGTERM.
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { linuxTest } from '../../../support/systems.js'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

/** TypeScript 5 still has the module resolution that ignores `exports`. */
const CONSUMER_TOOLS = ['typescript@5.9.3', 'esbuild@0.28.2']
const TEST_RUNNERS = ['jest@30.5.2', 'mocha@12.0.3']

const run = (cwd: string, command: string, ...words: string[]) =>
  spawnSync(command, words, { cwd, encoding: 'utf8' })

describeWith(['daemon'], 'the packed package', () => {
  // Outside the checkout: Node.js would find its packages there.
  const directory = mkdtempSync(join(tmpdir(), 'etcd-package-'))
  const useInstalled = join(ROOT, 'tools/package/use-installed.mjs')

  beforeAll(() => {
    run(ROOT, 'npm', 'pack', '--ignore-scripts', '--pack-destination', directory)
    const [tarball = ''] = readdirSync(directory)
    writeFileSync(join(directory, 'package.json'), '{"name":"try","version":"1.0.0"}')
    const install = ['install', '--ignore-scripts', '--no-audit', '--prefer-offline']
    const { status, stderr } = run(
      directory,
      'npm',
      ...install,
      `./${tarball}`,
      ...CONSUMER_TOOLS,
      ...TEST_RUNNERS,
    )
    expect(status, stderr).toBe(0)
    expect(stderr).not.toContain('EBADENGINE')
  }, 600_000)
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  test('serves both APIs and exits on a signal', () => {
    const { stdout } = run(
      directory,
      process.execPath,
      useInstalled,
      directory,
      'node_modules/.bin/etcd',
    )
    expect(stdout).toBe('put, get, etcdctl, v2 and SIGTERM are right\n')
  })

  test('exits when the npx process that started it gets a signal', () => {
    const { stdout } = run(directory, process.execPath, useInstalled, directory, 'npx', 'etcd')
    expect(stdout).toBe('put, get, etcdctl, v2 and SIGTERM are right\n')
  })

  test('has every file that its manual links to', () => {
    const installed = join(directory, 'node_modules/etcd-server')
    const links = readdirSync(installed, { recursive: true, encoding: 'utf8' })
      .filter((page) => page.endsWith('.md') && !page.startsWith('node_modules'))
      .flatMap((page) => {
        const text = readFileSync(join(installed, page), 'utf8')
        return [...text.matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)].map(([, to = '']) => ({ page, to }))
      })
    expect(links.length).toBeGreaterThan(100)
    expect(links.filter(({ page, to }) => !existsSync(join(installed, page, '..', to)))).toEqual([])
  })

  test('has etcdctl for both APIs', () => {
    const ask = (api: string, ...words: string[]) =>
      run(directory, 'env', `ETCDCTL_API=${api}`, 'node_modules/.bin/etcdctl', ...words).stdout
    expect(ask('3', 'version')).toMatch(/^etcdctl version: [\d.]+\nAPI version: 3\.\d\n$/)
    expect(ask('2', '--version')).toMatch(/^etcdctl version: [\d.]+\nAPI version: 2\n$/)
  })

  test.each([
    ['7', 'nodenext', 'program.mts'],
    ['7', 'node16', 'program.cts'],
    ['7', 'commonjs', 'program.ts'],
    ['5', 'commonjs', 'program.ts'],
  ])('has types for TypeScript %s with module %s in %s', (version, module, file) => {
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
    writeFileSync(join(directory, file), program)
    const tsc = join(version === '5' ? directory : ROOT, 'node_modules/.bin/tsc')
    const flags = ['--noEmit', '--strict', '--target', 'es2022', '--module', module]
    const types = ['--types', 'node', '--typeRoots', join(ROOT, 'node_modules/@types')]
    expect(run(directory, tsc, ...flags, ...types, file)).toMatchObject({
      stdout: '',
      status: 0,
    })
  })

  test.each([
    ['esm', 'bundle.mjs'],
    ['cjs', 'bundle.cjs'],
  ])('has a client that esbuild can bundle as %s', (format, name) => {
    const application = `import { connect } from 'etcd-server/client'
      const client = connect({ endpoints: [process.argv[2]] })
      client.put('a', 'bundled').then(() => client.get('a')).then(({ value }) => {
        console.log(value)
        return client.close()
      })`
    writeFileSync(join(directory, 'application.mjs'), application)
    const flags = ['--bundle', '--platform=node', `--format=${format}`, `--outfile=${name}`]
    const built = run(directory, 'node_modules/.bin/esbuild', 'application.mjs', ...flags)
    expect(built.status, built.stderr).toBe(0)
    const withMember = `require('etcd-server').TestCluster.start({ size: 1 }).then((cluster) => {
      const words = ['${name}', cluster.endpoints[0]]
      require('node:child_process').spawn(process.execPath, words, { stdio: 'inherit' })
        .on('exit', () => cluster.stop())
    })`
    const { stdout, stderr } = run(directory, process.execPath, '--eval', withMember)
    expect(stdout, stderr).toBe('bundled\n')
  })

  const jest = ['node_modules/jest/bin/jest.js', '--testTimeout=90000', '--transform={}']
  const vitest = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', '--globals']
  test.each([
    ['Jest with CommonJS', 'jest.test.cjs', 'test', jest],
    ['Jest with ESM', 'jest.test.mjs', 'test', ['--experimental-vm-modules', ...jest]],
    ['Vitest', 'vitest.test.mjs', 'test', [...vitest, '--testTimeout=90000']],
    ['Mocha', 'mocha.test.mjs', 'it', ['node_modules/mocha/bin/mocha.js', '--timeout=90000']],
    ['node:test', 'node.test.cjs', "require('node:test')", ['--test']],
  ])('works under %s, which then exits by itself', (_runner, file, define, words) => {
    cpSync(join(import.meta.dirname, 'user-scenario.cjs'), join(directory, 'scenario.cjs'))
    const imports = file.endsWith('.mjs')
      ? `import { Etcd, TestCluster } from 'etcd-server'
        import { connect } from 'etcd-server/client'
        import scenario from './scenario.cjs'`
      : `const { Etcd, TestCluster } = require('etcd-server')
        const { connect } = require('etcd-server/client')
        const scenario = require('./scenario.cjs')`
    const call = `scenario({ Etcd, TestCluster, connect }, '${file}.etcd')`
    writeFileSync(join(directory, file), `${imports}\n${define}('etcd', () => ${call})`)
    const options = { cwd: directory, encoding: 'utf8', timeout: 150_000 } as const
    const { status, stdout, stderr } = spawnSync(process.execPath, [...words, file], options)
    expect(status, stdout + stderr).toBe(0)
    expect(stderr).not.toContain('Jest environment')
    expect(readdirSync(join(directory, `${file}.etcd`))).toContain('member')
  })

  linuxTest('leaks no descriptors from one Jest test file to the next', () => {
    const source = `const { connect } = require('node:net')
      const { TestCluster } = require('etcd-server')
      test('serves a burst', async () => {
        const cluster = await TestCluster.start()
        const { port } = new URL(cluster.endpoints[0])
        const request = (resolve) =>
          connect(port, '127.0.0.1').on('close', resolve).resume().write('GET /version HTTP/1.0\\r\\n\\r\\n')
        await Promise.all(Array.from({ length: 50 }, () => new Promise(request)))
        await cluster.stop()
        process.stdout.write(require('node:fs').readdirSync('/proc/self/fd').length + '\\n')
      })`
    for (const name of ['a', 'b']) writeFileSync(join(directory, `burst-${name}.test.cjs`), source)
    const { stdout, stderr } = run(directory, process.execPath, ...jest, '--runInBand', 'burst-')
    expect(stdout, stderr).toMatch(/^(\d+)\n\1\n$/)
  })

  test('has the alert rules', () => {
    const examples = readdirSync(join(directory, 'node_modules/etcd-server/examples'))
    expect(examples).toContain('prometheus-alerts.yml')
  })

  test('has the security policy', () => {
    expect(readdirSync(join(directory, 'node_modules/etcd-server'))).toContain('SECURITY.md')
  })

  test('has the licences of the code that is bundled', () => {
    const bundle = readdirSync(join(directory, 'node_modules/etcd-server/dist/bundle'))
    expect(bundle).toContain('NOTICES.txt')
    expect(readdirSync(join(directory, 'node_modules/etcd-server'))).toContain('NOTICE')
    expect(bundle.filter((name) => name.endsWith('.ts'))).toEqual([])
  })
})
