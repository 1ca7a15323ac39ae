// Goal: a failed start gives the same error as in etcd. Method: run Debian's etcd and ours with the
// same command lines, and compare the exit code and the level, message and fields of the last log
// line. config-oracle.test.ts covers command lines that are invalid in themselves.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { programOf } from '../support/member-process.js'
import { OpensslAuthority } from '../support/openssl-authority.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'

interface Ending {
  readonly code: number | null
  readonly last: unknown
}

describeWith(['daemon', 'etcd', 'etcdctl', 'openssl'], 'a start that fails', () => {
  const directory = temporaryDirectory('failed-starts')
  const ports = { client: 0, peer: 0, metrics: 0 }
  let authority: OpensslAuthority
  const pem = (name: string): string => join(directory, 'ca', name)

  beforeAll(async () => {
    for (const side of ['client', 'peer', 'metrics'] as const) ports[side] = await freePort()
    authority = new OpensslAuthority(join(directory, 'ca'))
    authority.issue('one')
    authority.issue('two')
    writeFileSync(pem('junk.pem'), 'junk')
    writeFileSync(join(directory, 'a-file'), 'x')
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))

  const flagsOf = (flag: string): string => flag.split('=')[0] ?? ''
  function end(kind: 'etcd' | 'ours', given: readonly string[]): Ending {
    const data = join(directory, 'data')
    rmSync(data, { recursive: true, force: true })
    const [client, peer] = [ports.client, ports.peer].map((port) => `http://127.0.0.1:${port}`)
    const usual = [
      ...['--logger=zap', '--name=n', '--data-dir=data', `--initial-cluster=n=${peer}`],
      ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
      ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    ].filter((flag) => !given.some((own) => flagsOf(own) === flagsOf(flag)))
    const [program = '', ...rest] = programOf(kind)
    const { status, stderr } = spawnSync(program, [...rest, ...usual, ...given], {
      cwd: directory,
      encoding: 'utf8',
      timeout: 15_000,
      killSignal: 'SIGKILL',
    })
    const lines = stderr.split('\n').filter((line) => /^\{.*"(?:fatal|panic)"/.test(line))
    // Only our server logs a hint.
    const { ts, caller, stacktrace, hint, ...last } = JSON.parse(lines.at(-1) ?? '{}')
    return { code: status, last }
  }
  const expectSame = (...given: readonly string[]): void => {
    const theirs = end('etcd', given)
    expect(theirs.code).toBe(1)
    expect(end('ours', given)).toEqual(theirs)
  }

  describe('with a port that is taken', () => {
    for (const side of ['client', 'peer', 'metrics'] as const) {
      test(side, async () => {
        const sitting = await new Promise<Server>((resolve) => {
          const server = createServer().listen(ports[side], '127.0.0.1', () => resolve(server))
        })
        try {
          expectSame(`--listen-metrics-urls=http://127.0.0.1:${ports.metrics}`)
        } finally {
          await new Promise((resolve) => sitting.close(resolve))
        }
      })
    }
  })

  test.each([
    ['a-file'],
    ['a-file/data'],
    ['/proc/none/data'],
  ])('in the data directory %s', (path) => {
    expectSame(`--data-dir=${path}`)
  })

  test('with a data directory of both a member and a proxy', () => {
    mkdirSync(join(directory, 'both', 'member'), { recursive: true })
    mkdirSync(join(directory, 'both', 'proxy'))
    expectSame('--data-dir=both')
  })

  describe('with invalid peer TLS files', () => {
    test.each([
      ['none.pem', 'one.key'],
      ['one.pem', 'none.key'],
      ['one.pem', 'two.key'],
      ['junk.pem', 'one.key'],
      ['one.pem', 'junk.pem'],
      ['one.pem', 'one.pem'],
      ['one.key', 'one.key'],
    ])('%s and %s', (cert, key) => {
      const url = `https://127.0.0.1:${ports.peer}`
      expectSame(
        ...[`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`],
        ...[`--initial-cluster=n=${url}`],
        ...[`--peer-cert-file=${pem(cert)}`, `--peer-key-file=${pem(key)}`],
      )
    })
    test('a missing CA file', () => {
      const url = `https://127.0.0.1:${ports.peer}`
      expectSame(
        ...[`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`],
        ...[`--initial-cluster=n=${url}`, `--peer-trusted-ca-file=${pem('none.pem')}`],
        ...[`--peer-cert-file=${pem('one.pem')}`, `--peer-key-file=${pem('one.key')}`],
      )
    })
  })

  test('is predicted by the exit code of --check-config, which creates no log file', () => {
    const check = (flag: string): number | null => {
      const [program = '', ...rest] = programOf('ours')
      const args = [...rest, '--check-config', '--log-outputs=check.log', flag]
      return spawnSync(program, args, { cwd: directory }).status
    }
    expect([check('--name=n'), check('--client-cert-auth')]).toEqual([0, 1])
    expect(existsSync(join(directory, 'check.log'))).toBe(false)
  })

  test('when joining a cluster that it was not added to, or that is unreachable', async () => {
    const cluster = await Cluster.start({ name: 'closed', kinds: ['ours'] })
    const [member] = cluster.members
    const joining = `${cluster.initialCluster()},n=http://127.0.0.1:${ports.peer}`
    const flags = [`--initial-cluster=${joining}`, '--initial-cluster-state=existing']
    try {
      expectSame(...flags)
      expectSame(...flags.slice(1), `--initial-cluster=${cluster.initialCluster()}`)
      await member?.kill()
      const [theirs, ours] = [end('etcd', flags), end('ours', flags)]
      expect(ours.code).toBe(theirs.code)
      const { error } = theirs.last as { readonly error: string }
      // Our last line also has each URL's response.
      expect(ours.last).toMatchObject({ error: expect.stringContaining(`${error} (http://`) })
    } finally {
      await cluster.destroy()
    }
  })
})
