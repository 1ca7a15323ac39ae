/** `etcdctl doctor`: diagnoses cluster problems and suggests fixes. */
import { idToHex } from '../../../../base/ids.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import type { Printable } from '../../../../cli/printable.js'
import { findingsOf } from '../../../../diagnosis/diagnose.js'
import { type Examination, listed, type Observation } from '../../../../diagnosis/examination.js'
import type { Finding, Severity } from '../../../../diagnosis/finding.js'
import type { Session } from '../../session/session.js'
import { examineCluster } from './examine.js'

const LABELS: Readonly<Record<Severity, string>> = {
  broken: 'BROKEN',
  danger: 'DANGER',
  advice: 'ADVICE',
}
const INDENT = ' '.repeat(8)

const paragraph = ({ severity, about, what, remedy }: Finding): string =>
  `${LABELS[severity]}  ${about}: ${what}\n${INDENT}-> ${remedy}\n`

const memberText = ({ member, name, status }: Observation): string => {
  const marks = [
    ...(status?.leader === member.ID ? ['leader'] : []),
    ...(member.isLearner ? ['learner'] : []),
    ...(status === undefined ? ['unreachable'] : []),
  ]
  return marks.length === 0 ? name : `${name} (${marks.join(', ')})`
}

/** The report in each output format. */
export function reportOf(examination: Examination, findings: readonly Finding[]): Printable {
  const { observations, unseen } = examination
  return {
    simple: () =>
      [
        `Members: ${listed(observations.map(memberText))}.\n`,
        ...findings.map((finding) => `\n${paragraph(finding)}`),
        ...(findings.length === 0 ? ['Nothing is wrong.\n'] : []),
        ...(unseen.length === 0 ? [] : [`\nNot checked: ${unseen.join(' ')}\n`]),
      ].join(''),
    table: () => ({
      header: ['severity', 'about', 'what', 'remedy'],
      rows: findings.map(({ severity, about, what, remedy }) => [severity, about, what, remedy]),
    }),
    json: () =>
      `${JSON.stringify({
        findings,
        members: observations.map(({ endpoint, failure, member, name, status }) => ({
          name,
          id: idToHex(member.ID),
          endpoint,
          isLearner: member.isLearner,
          ...(status === undefined ? { failure } : { version: status.version }),
        })),
        unseen,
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
