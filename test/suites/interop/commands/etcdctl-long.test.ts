// Goal: commands that keep running, block, or run subcommands behave as in etcdctl 3.7, also on a
// signal. Method: run the same short scenarios with both programs on one member, and compare their
// output except for lease ids.
import { type ChildProcess, spawn } from 'node:child_process'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { ETCDCTL_37, ETCDUTL_37, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const PROGRAMS = { theirs: ETCDCTL_37, ours: join(ROOT, 'bin/etcdctl') }
type Whose = keyof typeof PROGRAMS

let cluster: Cluster
const started: ChildProcess[] = []

/** A long-running etcdctl process. */
class Running {
  stdout = ''
  stderr = ''
  readonly child: ChildProcess
  readonly ended: Promise<number | string | null>

  constructor(whose: Whose, words: readonly string[], stdin?: string) {
    const endpoints = cluster.endpoints.join(',')
    this.child = spawn(PROGRAMS[whose], ['--endpoints', endpoints, ...words], {
      env: { PATH: process.env.PATH ?? '' },
    })
    started.push(this.child)
    this.child.stdout?.on('data', (text) => {
      this.stdout += text
    })
    this.child.stderr?.on('data', (text) => {
      this.stderr += text
    })
    if (stdin !== undefined) this.child.stdin?.write(stdin)
    this.ended = new Promise((resolve) =>
      this.child.once('close', (code, signal) => resolve(code ?? signal)),
    )
  }

  says(text: string): Promise<unknown> {
    return until(`it says ${JSON.stringify(text)}`, async () => this.stdout.includes(text))
  }

  /** Its output and exit code, without lease ids, timestamps and log lines. */
  async outcome(): Promise<string> {
    const code = await this.ended
    const said = `${this.stdout}--\n${this.stderr.replace(/^\{"level":.*\n/gm, '')}--\n${code}`
    return said.replace(/[0-9a-f]{12,16}/g, '<id>').replace(/ETCD_LOCK_REV=\d+/, '<rev>')
  }
}

/** Each scenario returns the values to compare. */
const stories: Readonly<Record<string, (whose: Whose) => Promise<readonly string[]>>> = {
  'a lock runs a command and ends with its code': async (whose) => {
    const run = (script: string) =>
      new Running(whose, ['lock', 'job', '--', 'sh', '-c', script]).outcome()
    return [await run('env | grep ETCD_LOCK; exit 7'), await run('true'), await run('kill -9 $$')]
  },
  'a lock waits for its holder, and is free after a signal': async (whose) => {
    const first = new Running(whose, ['lock', 'held'])
    await first.says('held/')
    const second = new Running(whose, ['lock', 'held'])
    await new Promise((resolve) => setTimeout(resolve, 1500))
    const waited = second.stdout
    first.child.kill('SIGINT')
    const ended = await first.outcome()
    await second.says('held/')
    second.child.kill('SIGTERM')
    return [waited, ended, await second.outcome()]
  },
  'an election has a leader, and those who look on see the next one': async (whose) => {
    const one = new Running(whose, ['elect', 'chief', 'one'])
    await one.says('one')
    const looker = new Running(whose, ['elect', 'chief', '-l'])
    await looker.says('one')
    const two = new Running(whose, ['elect', 'chief', 'two'])
    one.child.kill('SIGTERM')
    await two.says('two')
    await looker.says('two')
    looker.child.kill('SIGINT')
    two.child.kill('SIGINT')
    return Promise.all([one, two, looker].map((each) => each.outcome()))
  },
  'a lease is kept alive until it is revoked': async (whose) => {
    const granted = await cluster.ctl(['lease', 'grant', '600'])
    const id = /lease (\S+)/.exec(granted)?.[1] ?? ''
    const keeping = new Running(whose, ['lease', 'keep-alive', id])
    await keeping.says('keepalived')
    const once = await new Running(whose, ['lease', 'keep-alive', '--once', id]).outcome()
    await cluster.ctl(['lease', 'revoke', id])
    keeping.child.kill('SIGKILL')
    return [once, await new Running(whose, ['lease', 'keep-alive', id]).outcome()]
  },
  'watches are taken from standard input': async (whose) => {
    const watching = new Running(
      whose,
      ['watch', '-i'],
      'watch w/ --prefix --rev 1\nbogus\nwatch\n',
    )
    await cluster.ctl(['put', `w/${whose}`.slice(0, 3), 'x'])
    await watching.says('x')
    watching.child.stdin?.end()
    return [(await watching.outcome()).replace(/^(?:PUT|w\/.|x)\n/gm, '')]
  },
  'a mirror has all keys, and each change': async (whose) => {
    await cluster.ctl(['put', 'from/a', '1'])
    const [endpoint = ''] = cluster.endpoints
    const flags = ['--prefix', 'from/', '--dest-prefix', `${whose}/`]
    const mirror = new Running(whose, ['make-mirror', ...flags, endpoint])
    const copy = () => cluster.ctl(['get', '--prefix', `${whose}/`, '--print-value-only'])
    await until('the first key is copied', async () => (await copy()) === '1')
    await cluster.ctl(['put', 'from/b', '2'])
    await until('a change is copied', async () => (await copy()) === '1\n2')
    await cluster.ctl(['del', 'from/a'])
    await until('a deletion is copied', async () => (await copy()) === '2')
    mirror.child.kill('SIGTERM')
    await cluster.ctl(['del', 'from/b'])
    return [await mirror.outcome()]
  },
  'keys and values may be any bytes': async (whose) => {
    const key = `$(printf '\\377\\001${whose.slice(0, 1)}')`
    const endpoints = cluster.endpoints.join(',')
    const etcdctl = `${PROGRAMS[whose]} --endpoints ${endpoints}`
    const script = `${etcdctl} put "${key}" "${key}" && ${etcdctl} get "${key}" | od -An -tx1`
    const shell = spawn('sh', ['-c', script])
    let said = ''
    shell.stdout.on('data', (text) => {
      said += text
    })
    await new Promise((resolve) => shell.once('close', resolve))
    return [said.replace(/ (?:6f|74)\b/g, ' <own>')]
  },
  'a snapshot is a file that etcd can read': async (whose) => {
    const path = join(cluster.directory, `${whose}.db`)
    const saved = await new Running(whose, ['snapshot', 'save', path]).outcome()
    const mode = (statSync(path).mode & 0o777).toString(8)
    const status = spawn(ETCDUTL_37, ['snapshot', 'status', path])
    const code = await new Promise((resolve) => status.once('close', resolve))
    return [saved.replaceAll(path, '<path>'), mode, String(code)]
  },
}

describeWith(
  ['etcdctl-3.7', 'etcdutl-3.7', 'etcdctl', 'daemon'],
  'long-running etcdctl commands',
  () => {
    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'ctl-long', kinds: ['ours'] })
    })
    afterAll(async () => {
      for (const child of started) child.kill('SIGKILL')
      await cluster.destroy()
    })

    test.each(Object.entries(stories))('%s', async (_title, story) => {
      expect(await story('ours')).toEqual(await story('theirs'))
    })
  },
)
