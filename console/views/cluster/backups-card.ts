import { countText } from '../../../src/base/format/count-text.js'
import { restoreLossSeconds, restoreLossText } from '../../../src/diagnosis/restore-loss.js'
import { type BackupState, backupsOf } from '../../data/cluster/backup-state.js'
import { type ClusterReport, nameOf } from '../../data/cluster/examination.js'
import { durationText } from '../../data/format-numbers.js'
import { type Child, h, paragraph, row, table } from '../../page/elements.js'

const COLUMNS = [
  'Member',
  'Problems',
  'Last backup',
  'WAL archive lag',
  'Last restore',
  'Failures since start',
]

/** The state of each member's automatic backups. */
export function backupsContent(report: ClusterReport): Child[] {
  const backups = backupsOf(report)
  const unknown = report.members.flatMap(({ member, metrics }) =>
    metrics === undefined ? [nameOf(member)] : [],
  )
  const who = unknown.length === 0 ? 'No member' : 'None of the reporting members'
  const lossSeconds = restoreLossSeconds(report.members)
  return [
    h('h2', {}, 'Backups'),
    lossSeconds !== undefined && paragraph(restoreLossText(lossSeconds, durationText)),
    backups.length === 0
      ? paragraph(
          `${who} has made an automatic backup. To enable backups, start a member with `,
          h('code', {}, '--backup-dir'),
          '. Its first backup starts within a minute.',
        )
      : table(
          'Backups',
          COLUMNS,
          backups.map((state) => backupRow(state, report.nowMs)),
        ),
    unknown.length > 0 &&
      h('p', { class: 'note' }, `The backup state of ${unknown.join(', ')} is unknown.`),
  ]
}

function backupRow(state: BackupState, nowMs: number): HTMLElement {
  const { name, problems, lastBackupMs, lastRestoreMs, archiveLagSeconds, failures } = state
  const ago = (timeMs: number | undefined, mark: string): HTMLElement =>
    timeMs === undefined
      ? h('span', { class: mark }, 'never')
      : h(
          'span',
          { title: new Date(timeMs).toLocaleString() },
          `${durationText((nowMs - timeMs) / 1000)} ago`,
        )
  return row(
    name,
    h('span', { class: problems.length > 0 && 'mark bad' }, problems.join('; ') || 'none reported'),
    ago(lastBackupMs, 'mark bad'),
    archiveLagSeconds === undefined
      ? 'nothing archived since start'
      : durationText(archiveLagSeconds),
    ago(lastRestoreMs, 'mark weak'),
    h('span', { class: failures > 0 && 'mark bad' }, countText(failures)),
  )
}
