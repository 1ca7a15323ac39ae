/**
 * Goal: `ETCDCTL_API=2 etcdctl` and etcdctl 2.3 print the same with our server as with etcd.
 * Method: each client runs one session on the installed etcd and on ours; output and exit codes
 * must be equal except for ids and addresses. Our own client runs the same session and the
 * client-only commands, and is compared with the installed client, each on an etcd.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { REFUSING_URL } from '../../../client/refusing-url.js'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { etcdctl, V2_TIMEOUT_FLAGS } from '../support/etcdctl.js'
import { ETCDCTL_23, type MemberKind, type MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith, type Requirement } from '../support/requirements.js'
import { until } from '../support/until.js'

interface Command {
  readonly args: readonly string[]
  readonly stdin?: string
  /** Commands to run once this one is waiting at the server. */
  readonly during?: readonly (readonly string[])[]
  /** For commands that do not exit: the number of lines after which they are killed. */
  readonly lines?: number
  /** The client runs a program for each event concurrently, so lines come in any order. */
  readonly isUnordered?: boolean
}

const plain = (...lines: readonly string[]): readonly Command[] =>
  lines.map((line) => ({ args: line.split(' ') }))

const watching = (line: string, ...during: readonly string[]): Command => ({
  args: line.split(' '),
  during: during.map((command) => command.split(' ')),
})
const following = (line: string, lines: number, ...during: readonly string[]): Command => ({
  ...watching(line, ...during),
  lines,
})

const ECHO =
  'echo "$ETCD_WATCH_ACTION $ETCD_WATCH_KEY $ETCD_WATCH_VALUE $ETCD_WATCH_MODIFIED_INDEX"'

const COMMANDS: readonly Command[] = [
  ...plain(
    'ls',
    'ls /',
    'ls /nothing',
    'get /nothing',
    'get',
    'set /a 1',
    'set /a 2',
    'set a 3',
    'get /a',
    'get a',
    'get /a -q',
    '-o extended get /a',
    '-o json get /a',
    '-o bogus get /a',
    '-o json get /nothing',
    '-o extended set /a 4',
    '-o json set /a 5',
    'set /a',
    'set /a 6 --swap-with-value 5',
    'set /a 7 --swap-with-value 5',
    'set /a 7 --swap-with-index 1',
    'set /nothing 7 --swap-with-value 5',
    'set /ttl 1 --ttl 100',
    'update /ttl 2 --ttl 100',
    'update /ttl 2',
    'update /nothing 1',
    'mk /a 1',
    'mk /m 1',
    'mk /m/below 1',
    'mk --in-order /queue x',
    'mk --in-order /queue y --ttl 100',
    'mkdir /d',
    'mkdir /d',
    'mkdir /a',
    'mkdir /d/e/f --ttl 100',
    'setdir /d2',
    'setdir /d2 --ttl 100',
    'updatedir /d2 --ttl 200',
    'updatedir /nothing --ttl 200',
    'set /d/file value',
    'set /d/_hidden value',
    'set /d x',
    'get /d',
    'ls --sort /',
    'ls --sort -p /',
    'ls --sort --recursive /',
    'ls --sort --recursive -p /d',
    'ls /a',
    'ls -q --sort /d',
    '-o json ls --sort /d',
    'rm /nothing',
    'rm /d',
    'rm --dir /d',
    'rm --dir /d2',
    'rm /a --with-value wrong',
    'rm /a --with-index 1',
    'rm /a --with-value 6',
    'rm /m',
    '-o json rm /ttl',
    'rmdir /nothing',
    'rmdir /d',
    'rmdir /d/e/f',
    'rm --recursive /d',
    'rm --recursive /queue',
    'set /big 1 --ttl 99999999',
    'rm /big',
    'member list',
    'member remove abc',
    'member remove xyz',
    `member update abc ${REFUSING_URL}`,
    'member add x',
    'member add x nonsense',
    'cluster-health',
    'nonsense',
    'set /lower value --ttl x',
  ),
  { args: ['set', '/stdin'], stdin: 'from standard input' },
  { args: ['set', '/spaces', 'two words <&> ä€😀'] },
  { args: ['get', '/spaces'] },
  { args: ['-o', 'json', 'get', '/spaces'] },
  { args: ['mk', '/empty', ''] },
  watching('watch /w', 'set /w 1'),
  watching('-o json watch /w', 'set /w 2'),
  watching('-o extended watch /w', 'rm /w'),
  watching('watch --recursive /w', 'set /w/x/y 1'),
  following('watch --recursive --forever /w', 6, 'set /w/a 1', 'update /w/a 2', 'rm /w/a'),
  following('watch --forever /w/b', 2, 'set /w/b 1', 'set /w/b 2'),
  ...plain('watch --after-index 4 --recursive /d', 'watch --after-index 5 /a'),
  {
    args: ['exec-watch', '--recursive', '/e', '--', 'sh', '-c', ECHO],
    lines: 3,
    isUnordered: true,
    during: [
      ['set', '/e/a', '1'],
      ['mkdir', '/e/directory'],
      ['update', '/e/a', '2'],
      ['rm', '/e/a'],
    ],
  },
  ...plain('exec-watch', 'exec-watch /a'),
  // Must be last: adding a second member that never starts loses the quorum.
  ...plain(`member add n2 ${REFUSING_URL}`, 'member list'),
]

/** Commands that the client handles itself, and its user and role commands. */
const OF_CLIENTS: readonly Command[] = [
  ...plain(
    ...['--help', '-h', 'help', 'h', 'help set', 'help nonsense', '--version', '-v'],
    ...['get --help', 'ls -h', 'mk -h', 'mkdir -h', 'rm -h', 'rmdir -h', 'setdir -h', 'update -h'],
    ...['updatedir -h', 'watch -h', 'exec-watch -h', 'cluster-health -h', 'backup -h'],
    ...['member', 'member -h', 'member add -h', 'member list -h', 'member help add', 'member x'],
    ...['user', 'user add -h', 'user grant -h', 'user list -h', 'role', 'role grant -h'],
    ...['role revoke -h', 'auth', 'auth enable -h', 'user --nonsense', 'member --nonsense list'],
    ...['--nonsense', '--timeout x ls', '--timeout', 'ls --nonsense', 'ls --sort=x', 'ls -rp'],
    ...['set /k v --ttl', 'set /k v --ttl=1.5', 'set /k -5', 'set /k v --ttl -5', 'set -- -k -v'],
    ...['get -sort /k', 'get /k --sort', 'get /k /other --sort', 'ls --=x', 'ls ---sort', 'get -'],
    ...['-o simple --output json get /k', 'ls -r --recursive /', '--no-sync get /k', 'set /k  v'],
    ...['--debug get /k', '--debug --no-sync set /k two', '--debug member list', '--debug auth x'],
    ...['--debug cluster-health', '--debug -o json mk --in-order /q x', '--debug rm -r /q'],
    ...['member remove', 'member add a b c', 'member update x', 'member list x'],
    ...['user list x', 'user get', 'user get nobody', 'user add a:b', 'user add a:b', 'user list'],
    ...['user get a', 'user remove nobody', 'user grant a', 'user grant a --roles x', 'role list'],
    ...['role add r', 'role add r', 'role get r', 'role get nothing', 'role grant r', 'role get'],
    ...['role grant r --path /x', 'role grant r --path x//y --read', 'role grant r --path /x --rw'],
    ...['role grant r --path /x --rw', 'role grant r --path /y/* --read', 'role get r'],
    ...['role revoke r --path /x --write', 'role revoke r --path /z --write --read', 'role get r'],
    ...['user grant a --roles r --roles root', 'user get a', 'user revoke a --roles root'],
    ...['user revoke a --roles root', 'user get a', 'auth enable', 'auth enable x', 'auth disable'],
    // etcd would create this guest role by itself, and ours an empty one.
    ...['role add guest', 'role grant guest --path /* --rw'],
    ...['user add root:pw', 'auth enable', 'get /k', 'set /k v', '--username root:pw set /k v'],
    ...['--username root:no set /k v', '-u a:b get /x', '-u a:b set /k v', '-u a:b user list'],
    ...[
      '-u root:pw role remove guest',
      'get /k',
      '-u root:pw user list',
      '-u root:pw auth disable',
    ],
    ...['user remove a', 'role remove r', 'role remove r', 'user remove root'],
  ),
  { args: ['user', 'add', 'typed'], stdin: 'secret\n' },
  { args: ['user', 'passwd', 'typed'], stdin: 'other\n' },
  { args: ['--username', 'typed', 'get', '/k'], stdin: 'other\n' },
  { args: ['set', '/stdin', '--ttl', '100'], stdin: 'v' },
  { args: ['set', '/stdin'], stdin: '' },
]

/**
 * A leader without a quorum stays leader for at least this long. `member list` also asks for the
 * leader, so even a stalled machine must reach the next command within this time.
 */
const ELECTION = ['--election-timeout', '5000']

const lineCount = (text: string): number => text.split('\n').length - 1

async function watcherCount(member: MemberProcess): Promise<number> {
  const response = await fetch(`${member.clientUrl}/v2/stats/store`)
  const { watchers } = (await response.json()) as { watchers: number }
  return watchers
}

/** The etcdctl program to run; Debian's by default. */
type Client = Readonly<{ program?: string }>

async function run(member: MemberProcess, command: Command, client: Client): Promise<string> {
  const endpoints = [member.clientUrl]
  const { args, stdin, lines, isUnordered = false, during = [] } = command
  // A watcher that was ended with its client may still be counted for a moment.
  if (during.length > 0) await until('nobody waits', async () => (await watcherCount(member)) === 0)
  const main = etcdctl({
    ...client,
    endpoints,
    args: [...V2_TIMEOUT_FLAGS, ...args],
    api: '2',
    ...(stdin === undefined ? {} : { stdin }),
    ...(lines === undefined ? {} : { enough: (text: string) => lineCount(text) >= lines }),
  })
  for (const other of during) {
    await until(`somebody waits: ${args.join(' ')}`, async () => (await watcherCount(member)) > 0)
    await etcdctl({ ...client, endpoints, args: [...V2_TIMEOUT_FLAGS, ...other], api: '2' })
  }
  const { stdout, stderr, code } = await main
  const out = isUnordered ? stdout.split('\n').sort().join('\n') : stdout
  const text = `stdout:\n${out}\nstderr:\n${stderr}\nexit code: ${code}`
  const shown = masked(text, member)
  // Members are sorted by id, which is arbitrary.
  return args[0] === 'member' ? shown.split(/\n|,/).sort().join('\n') : shown
}

function masked(text: string, member: MemberProcess): string {
  return (
    text
      .replaceAll(member.clientUrl, 'CLIENT')
      .replaceAll(member.options.peerUrl, 'PEER')
      .replaceAll(`${member.name}=`, 'NAME=')
      .replace(/INITIAL_CLUSTER="(.*)"/, 'INITIAL_CLUSTER=\n$1\n')
      .replaceAll(`name=${member.name}`, 'name=NAME')
      .replace(/\b[0-9a-f]{10,16}\b/g, 'ID')
      // Debian's client runs stty also where there is no terminal.
      .replace(/^stty: .*\n/gm, '')
      .replace(/\b3\.\d+\.\d+\b/g, 'VERSION')
      .replace(/"expiration":"[^"]*"/g, '"expiration":"T"')
      .replace(/"ttl":\d+/g, '"ttl":0')
  )
}

/** A tree as a snapshot holds it, for `import`, which only the client of 2.3 has. */
function snapshotFile(directory: string): string {
  const path = join(directory, 'import.json')
  const node = (Path: string, rest: object) => ({
    Path,
    CreatedIndex: 1,
    ModifiedIndex: 1,
    ExpireTime: '0001-01-01T00:00:00Z',
    Value: '',
    Children: null,
    ...rest,
  })
  const soon = new Date(Date.now() + 100_000).toISOString()
  const Children = {
    a: node('/imported/a', { Value: 'one' }),
    ends: node('/imported/ends', { Value: 'two', ExpireTime: soon }),
    _h: node('/imported/_h', { Value: 'hidden' }),
  }
  const imported = node('/imported', { Children })
  const EventHistory = {
    Queue: { Events: [], Size: 0, Front: 0, Back: 0, Capacity: 1000 },
    StartIndex: 0,
    LastIndex: 0,
  }
  const content = {
    Root: node('/', { Children: { imported } }),
    WatcherHub: { EventHistory },
    CurrentIndex: 1,
    Stats: {},
    CurrentVersion: 2,
  }
  writeFileSync(path, JSON.stringify(content))
  return path
}

/**
 * The client may exit before its last writes arrive, with either server, and its output depends on
 * that. The import is therefore repeated until it is complete.
 */
async function expectImported(
  member: MemberProcess,
  client: Client,
  directory: string,
): Promise<void> {
  const of = async (line: string): Promise<string> => {
    const endpoints = [member.clientUrl]
    const args = [...V2_TIMEOUT_FLAGS, ...line.split(' ')]
    return (await etcdctl({ ...client, endpoints, args, api: '2' })).stdout
  }
  const file = snapshotFile(directory)
  await until('all keys are imported', async () => {
    const said = await of(`import --snap ${file} -c 2 --hidden /imported/_h`)
    return (
      said.includes('finished importing 3 keys') &&
      (await of('ls --sort --recursive /imported')) === '/imported/a\n/imported/ends\n' &&
      (await of('get /imported/a')) === 'one\n' &&
      (await of('get /imported/ends')) === 'two\n' &&
      (await of('get /imported/_h')) === 'hidden\n'
    )
  })
}

/** Commands that only this client has, and their expected effect. */
interface Only {
  readonly commands: readonly Command[]
  readonly expect: (member: MemberProcess, client: Client, directory: string) => Promise<void>
}

/**
 * What is compared with Debian's client on the installed etcd: one client on both servers, or
 * another pair.
 */
interface Session {
  readonly title: string
  readonly needs: readonly Requirement[]
  readonly client?: Client
  /** The second member, and its client. */
  readonly other?: { readonly kind: MemberKind; readonly client: Client }
  readonly only?: Only
}

function describeSession(session: Session): void {
  const { title, needs, client = {}, other = { kind: 'ours', client }, only } = session
  describeWith(needs, title, () => {
    const clusters: Cluster[] = []
    const members: MemberProcess[] = []

    beforeAll(async () => {
      for (const kind of ['etcd', other.kind] as const) {
        const flags = [...ELECTION, ...(kind === 'etcd' ? ['--enable-v2'] : [])]
        const cluster = await Cluster.start({ name: `v2-etcdctl-${kind}`, kinds: [kind], flags })
        clusters.push(cluster)
        members.push(...cluster.members)
      }
    })
    afterAll(async () => {
      for (const cluster of clusters) await cluster.destroy()
    })

    test('every command has the same output', async () => {
      const [etcd, ours] = members
      if (etcd === undefined || ours === undefined) throw new Error('both run')
      const seen: { expected: string; actual: string }[] = []
      const runAll = async (commands: readonly Command[]): Promise<void> => {
        for (const command of commands) {
          const line = `etcdctl ${command.args.join(' ')}`
          const [expected, actual] = await Promise.all([
            run(etcd, command, client),
            run(ours, command, other.client),
          ])
          seen.push({ expected: `${line}\n${expected}`, actual: `${line}\n${actual}` })
        }
      }
      const directory = clusters[0]?.directory ?? ''
      await runAll([...COMMANDS.slice(0, -2), ...(only?.commands ?? [])])
      for (const member of members) await only?.expect(member, client, directory)
      // These lose the quorum.
      await runAll(COMMANDS.slice(-2))
      expect(seen.map(({ actual }) => actual)).toEqual(seen.map(({ expected }) => expected))
    })
  })
}

const SESSIONS: readonly Session[] = [
  { title: 'etcdctl with API 2', needs: ['daemon', 'etcd', 'etcdctl'] },
  {
    title: 'etcdctl of etcd 2.3',
    needs: ['daemon', 'etcd', 'etcdctl-2.3'],
    client: { program: ETCDCTL_23 },
    only: { commands: plain('import', 'import --snap absent'), expect: expectImported },
  },
  {
    title: 'our etcdctl with API 2',
    needs: ['daemon', 'etcd', 'etcdctl'],
    other: { kind: 'etcd', client: { program: join(ROOT, 'bin/etcdctl') } },
    only: { commands: OF_CLIENTS, expect: async () => {} },
  },
]

for (const session of sampled(SESSIONS)) describeSession(session)
