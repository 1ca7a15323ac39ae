/** `etcdctl doctor`: diagnoses cluster problems and suggests fixes. */

import { goDuration } from '../../../../base/format/go-duration.js'
import { visibleJson, visibleText } from '../../../../base/format/visible-text.js'
import { startupStateText } from '../../../../base/health-state.js'
import { idToHex } from '../../../../base/ids.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import type { Printable } from '../../../../cli/printable.js'
import { leaderPriorityOf, prioritiesText } from '../../../../diagnosis/check-leader-priority.js'
import { findingsOf, uncheckedOf } from '../../../../diagnosis/diagnose.js'
import {
  type Examination,
  listed,
  listedByValue,
  namesBy,
  type Observation,
} from '../../../../diagnosis/examination.js'
import type { Finding, Severity } from '../../../../diagnosis/finding.js'
import { restoreLossSeconds, restoreLossText } from '../../../../diagnosis/restore-loss.js'
import type { Session } from '../../session/session.js'
import { examineCluster } from './examine.js'

const LABELS: Readonly<Record<Severity, string>> = {
  broken: 'BROKEN',
  danger: 'DANGER',
  advice: 'ADVICE',
}
const INDENT = ' '.repeat(8)

function paragraph({ severity, about, what, remedy, commands = [] }: Finding): string {
  const lines = commands.map((command) => `${INDENT}   ${command}\n`).join('')
  return `${LABELS[severity]}  ${about}: ${what}\n${INDENT}-> ${remedy}${lines && ':'}\n${lines}`
}

/** The remedy with its commands, on one line. */
const remedyLine = ({ remedy, commands = [] }: Finding): string =>
  commands.length === 0 ? remedy : `${remedy}: ${commands.join(' && ')}`

const memberText = ({ member, name, status, metrics, startupState }: Observation): string => {
  const absence = metrics === undefined ? 'unreachable' : 'no status'
  const marks = [
    ...(status?.leader === member.ID ? ['leader'] : []),
    ...(member.isLearner ? ['learner'] : []),
    ...(status === undefined ? [startupState ? startupStateText(startupState) : absence] : []),
  ]
  return visibleText(marks.length === 0 ? name : `${name} (${marks.join(', ')})`)
}

/** Empty if no member is known to run this project's server. */
function releaseLine(observations: readonly Observation[]): string {
  const releases = namesBy(observations, ({ metrics }) => metrics?.release)
  return releases.size === 0 ? '' : `Release: ${visibleText(listedByValue(releases))}.\n`
}

/** The report in each output format. */
function reportOf(examination: Examination, findings: readonly Finding[]): Printable {
  const { observations } = examination
  const unseen = uncheckedOf(examination)
  const lossSeconds = restoreLossSeconds(observations)
  const loss =
    lossSeconds === undefined
      ? []
      : [restoreLossText(lossSeconds, (seconds) => goDuration(seconds * 1000))]
  const priorities = prioritiesText(observations)
  const facts = [...(priorities === undefined ? [] : [visibleText(priorities)]), ...loss]
  return {
    simple: () =>
      [
        `Members: ${listed(observations.map(memberText))}.\n`,
        releaseLine(observations),
        ...facts.map((sentence) => `${sentence}\n`),
        ...findings.map((finding) => `\n${paragraph(finding)}`),
        ...(findings.length === 0 ? ['No problems found.\n'] : []),
        ...(unseen.length === 0 ? [] : ['\nNot checked:\n']),
        ...unseen.map((sentence) => `  ${sentence}\n`),
      ].join(''),
    table: () => ({
      header: ['severity', 'about', 'what', 'remedy'],
      rows: [
        ...findings.map((one) => [one.severity, one.about, one.what, remedyLine(one)]),
        ...facts.map((sentence) => ['info', 'cluster', sentence, '']),
        ...unseen.map((sentence) => ['not checked', '', sentence, '']),
      ],
    }),
    json: () =>
      `${visibleJson({
        findings: findings.map((one) => ({
          ...one,
          remedy: remedyLine(one),
          commands: one.commands ?? [],
        })),
        members: observations.map(({ endpoint, failure, member, metrics, name, status }) => ({
          name,
          id: idToHex(member.ID),
          endpoint,
          isLearner: member.isLearner,
          ...(status === undefined ? { failure } : { version: status.version }),
          release: metrics?.release,
          leaderPriority: leaderPriorityOf(metrics),
        })),
        unseen,
        restoreLossSeconds: lossSeconds,
      })}\n`,
  }
}

export async function runDoctor(session: Session): Promise<void> {
  const examination = await examineCluster(session)
  const findings = findingsOf(examination)
  session.print(reportOf(examination, findings))
  const isWrong = findings.some(({ severity }) => severity !== 'advice')
  if (isWrong) throw new CommandFailure('', EXIT.findings)
}
