// Goal: enabling and using authentication with etcdctl looks the same as with etcd. Method: run one
// long session against etcd 3.7 and against our member on the same ports, and compare the output
// and exit code of every command. It uses etcdctl 3.4 and 3.7; INTEROP_LONG=true adds 3.5 and 3.6.

import { beforeAll, expect, test } from 'vitest'
import { describeFullRun } from '../../../support/omitted.js'
import { sampled } from '../../../support/sampled.js'
import { ETCDCTL_35, ETCDCTL_36, ETCDCTL_37 } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { runTranscript, type Step } from '../support/transcript.js'

const plain = (...lines: readonly string[]): readonly Step[] => lines.map((line) => ({ line }))
const as = (user: string, ...lines: readonly string[]): readonly Step[] =>
  plain(...lines.map((line) => `--user ${user} ${line}`))
const ROOT = 'root:secret'
const ANN = 'ann:hers'

/** 3.4 has no such command. */
const STATUS = plain('auth status', 'auth status -w json', `--user ${ROOT} auth status`)

const openCluster: readonly Step[] = [
  ...plain('auth enable', 'auth disable', 'user list', 'role list'),
  { line: 'user add root --interactive=false', stdin: 'secret\n' },
  ...plain('user add root:secret', 'user add ann:hers', 'user add bob:his -w json'),
  ...plain('user add certified --no-password', 'user add', 'user add a b', 'user get certified'),
  ...plain('role add root', 'role add reader', 'role add reader', 'role add', 'role list'),
  ...plain('role grant-permission reader read a', 'role grant-permission reader readwrite b c'),
  ...plain('role grant-permission reader --prefix=true write d/', 'role get reader'),
  ...plain('role grant-permission reader --from-key=true read x', 'role get reader -w json'),
  ...plain('role grant-permission reader own a', 'role grant-permission reader read'),
  ...plain('role grant-permission reader read b a', 'role grant-permission stranger read a'),
  ...plain('role revoke-permission reader --from-key=true x', 'role revoke-permission reader q'),
  ...plain('user grant-role ann reader', 'user grant-role ann stranger', 'user get ann'),
  ...plain('user get ann --detail', 'user list -w json', 'user revoke-role ann stranger'),
  ...plain('put a one', 'put b two', 'put e five', 'auth enable'),
  ...plain('user grant-role root root', 'auth enable', 'auth enable'),
]

const closedCluster: readonly Step[] = [
  ...plain('get a', 'put a 2', 'user list', 'member list', 'endpoint status', 'endpoint health'),
  ...as('ann:wrong', 'get a'),
  ...as('stranger:x', 'get a'),
  ...plain('--user ann --password hers get a', '--user ann --password wrong get a'),
  ...as(ANN, 'get a', 'get a c', 'get b bz', 'get e', 'get --prefix d/', "get --prefix ''"),
  ...as(ANN, 'put a 2', 'put b 2', 'put d/1 x', 'put d/1 x --prev-kv', 'del a', 'del b', 'del e'),
  ...['\nput b 3\n\n\n', 'val("e") = "five"\n\nput b 4\n\n\n', '\nget e\n\n\n'].map((stdin) => ({
    line: `--user ${ANN} txn`,
    stdin,
  })),
  ...as(ANN, 'compaction 3', 'member list', 'alarm list', 'user get ann', 'user get bob'),
  ...as(ANN, 'role get reader', 'role get root', 'user list', 'user add eve:x', 'auth disable'),
  { line: `--user ${ANN} lease grant 600`, capture: ['L1', /lease ([0-9a-f]+) granted/] },
  ...as(ANN, 'put b leased --lease $L1', 'put e leased --lease $L1', 'lease keep-alive --once $L1'),
  ...as(ANN, 'lease timetolive $L1 --keys', 'lease list', 'lease revoke $L1'),
  { line: `--user ${ANN} watch b --rev 1`, endAfterLines: 3 },
  { line: `--user ${ANN} watch e`, endAfterLines: 3 },
  ...as(ANN, 'lock b-lock echo held', 'lock e-lock echo held'),
  {
    line: `--user ${ANN} elect b-election ann`,
    endAfterLines: 2,
    mask: [[/election\/[0-9a-f]+/g, 'election/<lease>']],
  },
  ...as(ANN, 'elect e-election ann', 'elect -l e-election'),
]

const byRoot: readonly Step[] = [
  ...as(ROOT, 'get --prefix a', 'user list', 'user get ann --detail', 'endpoint health'),
  { line: `--user ${ROOT} user passwd bob --interactive=false`, stdin: 'new\n' },
  ...as('bob:his', 'get a'),
  ...as('bob:new', 'get a'),
  ...as(ROOT, 'user revoke-role ann reader', 'user delete root', 'role delete root'),
  ...as(ROOT, 'user revoke-role root root', 'user delete bob', 'user delete bob'),
  ...as(ANN, 'get a'),
  ...as(ROOT, 'role delete reader', 'role list', 'compaction 3', 'defrag', 'auth disable'),
  ...plain('auth disable', 'get a', 'user list'),
  ...as(ANN, 'get a'),
]

describeWith(['etcd-3.7', 'etcdctl', 'etcdctl-3.5', 'daemon'], 'authentication', () => {
  // Each session takes as long as dozens of other tests.
  for (const { title, program, more } of sampled([
    { title: 'by etcdctl 3.4', program: undefined, more: plain() },
    { title: 'by etcdctl 3.7', program: ETCDCTL_37, more: STATUS },
  ]))
    describeWith(['daemon', 'etcdctl-3.7'], title, () => compare(program, more))
  describeFullRun(process.env.INTEROP_LONG === 'true', () => {
    describeWith(['daemon'], 'by etcdctl 3.5', () => compare(ETCDCTL_35, STATUS))
    describeWith(['daemon', 'etcdctl-3.6'], 'by etcdctl 3.6', () => compare(ETCDCTL_36, STATUS))
  })
})

/** `more` has steps that only this program supports; they run at the end of each part. */
function compare(program: string | undefined, more: readonly Step[]): void {
  const all = [openCluster, closedCluster, byRoot].flatMap((part) => [...part, ...more])
  let theirs: readonly string[] = []
  let ours: readonly string[] = []

  beforeAll(async () => {
    const place = {
      clientUrl: `http://127.0.0.1:${await freePort()}`,
      peerUrl: `http://127.0.0.1:${await freePort()}`,
    }
    theirs = await runTranscript('etcd-3.7', place, all, program === undefined ? {} : { program })
    ours = await runTranscript('ours', place, all, program === undefined ? {} : { program })
  }, 400_000)

  test('every command has the same output as with etcd', () => {
    const differences = all.flatMap(({ line }, at) =>
      ours[at] === theirs[at] ? [] : [{ line, theirs: theirs[at], ours: ours[at] }],
    )
    expect(differences).toEqual([])
  })
}
