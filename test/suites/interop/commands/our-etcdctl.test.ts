// Goal: our etcdctl can replace etcd's newest one. Method: each program runs the same long session
// on its own member; output and exit codes must be equal, except for times, sizes and random ids.
// To compare with the next minor version, name its program in NEWEST.

import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { describeFullRun } from '../../../support/omitted.js'
import { ETCDCTL_35, ETCDCTL_37, type MemberKind, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { laterParts, movedSteps } from '../support/scenarios/etcdctl-later-steps.js'
import { parts } from '../support/scenarios/etcdctl-steps.js'
import { runTranscript } from '../support/transcript.js'

const NEWEST = ETCDCTL_37

/** Output that only our etcdctl has: extra help lines and error hints. */
const ADDED = [
  /\n\nCommands that etcd's etcdctl does not have(?:\n {2}.*)+/g,
  /^(?:Authentication is enabled: pass|No member listens at|Add a unit| {6}--(?:timestamps|prune)| {6}--context ).*\n/gm,
  /^ {6}--timeout duration +exit with 75 .*\n/gm,
]
/** Go runs `stty` to hide input, which prints an error if there is no terminal. */
const STTY = /^stty: .*\n/gm
/** Go's protobuf library varies this whitespace between builds. */
const ALARM_BLANKS = /(?<=memberID:\d+) {1,2}(?=alarm:)/g
/** `lock --timeout` widens the flag column of that command's help. */
const LOCK_HELP_BLANKS = / +(?=help for lock$|timeout for session )/gm

const without = (text: string | undefined, patterns: readonly RegExp[]): string =>
  patterns.reduce((rest, pattern) => rest.replace(pattern, ''), text ?? 'no such step')

/** Runs the table with both programs, each against a member of this kind. */
const compare = (kind: MemberKind, all: typeof parts, program: string) => {
  const steps = all.flatMap(([, some]) => some)
  let theirs: readonly string[] = []
  let ours: readonly string[] = []

  beforeAll(async () => {
    const place = {
      clientUrl: `http://127.0.0.1:${await freePort()}`,
      peerUrl: `http://127.0.0.1:${await freePort()}`,
    }
    theirs = await runTranscript(kind, place, steps, { program })
    ours = await runTranscript(kind, place, steps, { program: join(ROOT, 'bin/etcdctl') })
  }, 1_200_000)

  for (const [at, step] of steps.entries()) {
    const part = all.find(([, some]) => some.includes(step))?.[0] ?? ''
    const stdin = step.stdin === undefined ? '' : ` <<< ${JSON.stringify(step.stdin.slice(0, 80))}`
    test(`${part} ${at}: ${step.line}${stdin}`, () => {
      const [own, other] = [
        without(ours[at], [...ADDED, LOCK_HELP_BLANKS]),
        without(theirs[at], [STTY, LOCK_HELP_BLANKS]),
      ]
      expect(own.replace(ALARM_BLANKS, ' ')).toBe(other.replace(ALARM_BLANKS, ' '))
    })
  }
}

const isLong = process.env.INTEROP_LONG === 'true'

describeWith(['etcdctl-3.7', 'daemon'], 'our etcdctl and that of etcd 3.7', () =>
  compare('ours', laterParts, NEWEST),
)
describeWith(['etcdctl-3.5', 'daemon'], 'commands that moved from etcdctl 3.5 to etcdutl', () =>
  compare('ours', [['moved', movedSteps]], ETCDCTL_35),
)
describeFullRun(isLong, () => {
  // A separate session, because its random lease ids would change the hashes of the later steps.
  describeWith(['etcdctl-3.7', 'daemon'], 'the basic commands of both programs', () =>
    compare('ours', parts, NEWEST),
  )
  describeWith(['etcdctl-3.7', 'etcd-3.7', 'daemon'], 'the same on a member of etcd 3.7', () =>
    compare('etcd-3.7', laterParts, NEWEST),
  )
})
