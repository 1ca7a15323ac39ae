import { prioritiesText } from '../../../src/diagnosis/check-leader-priority.js'
import type { Finding, Severity } from '../../../src/diagnosis/finding.js'
import { diagnose, nameOf } from '../../data/cluster/examination.js'
import { timeText } from '../../data/format-numbers.js'
import { type ClusterState, healthOf, readCluster } from '../../member/cluster-reader.js'
import { readClusterReport } from '../../member/report-reader.js'
import { button, type Child, h, paragraph } from '../../page/elements.js'
import { live } from '../../page/live.js'
import { patch } from '../../page/patch.js'
import type { ViewOptions } from '../../page/view.js'
import { backupsContent } from './backups-card.js'

/** Each check scrapes the metrics of every member. */
const INTERVAL_MS = 30_000
const MARKS: Readonly<Record<Severity, string>> = {
  broken: 'mark bad',
  danger: 'mark weak',
  advice: 'mark',
}

interface DiagnosisCards {
  readonly findings: HTMLElement
  readonly backups: HTMLElement
  /** Runs the checks at once if the cluster's health or membership has changed. */
  update(state: ClusterState): void
}

/** The findings of `etcdctl doctor` and the state of backups, for all members. */
export function diagnosisCards({ page, signal }: ViewOptions): DiagnosisCards {
  const list = h('div', {}, h('p', { class: 'note' }, 'Checking the cluster…'))
  const unchecked = h('ul', { class: 'note' })
  const details = h('details', {}, h('summary', {}, 'Not checked'), unchecked)
  const checkedAt = h('span', { class: 'note end' })
  const backups = h('section', { class: 'card', hidden: true })
  let fingerprint: string | undefined
  const load = async (): Promise<Child[]> => {
    const state = await readCluster(page.calls, signal)
    fingerprint = fingerprintOf(state)
    const report = await readClusterReport(page.calls, state, signal)
    const diagnosis = diagnose(report)
    const priorities = prioritiesText(
      report.members.map(({ member, metrics }) => ({ name: nameOf(member), metrics })),
    )
    patch(
      unchecked,
      diagnosis.unchecked.map((text) => h('li', {}, text)),
    )
    patch(backups, backupsContent(report))
    backups.hidden = false
    checkedAt.textContent = `Checked at ${timeText()}`
    const note = priorities !== undefined && h('p', { class: 'note' }, priorities)
    return [...findingsContent(diagnosis.findings), note, details]
  }
  const check = live({ page, signal, region: list, load, intervalMs: INTERVAL_MS })
  const title = [h('h2', {}, 'Diagnosis'), checkedAt, button('Check again', check)]
  return {
    findings: h('section', { class: 'card' }, h('div', { class: 'bar title' }, ...title), list),
    backups,
    update(state) {
      if (fingerprint === undefined || fingerprint === fingerprintOf(state)) return
      fingerprint = undefined
      check()
    },
  }
}

const fingerprintOf = (state: ClusterState): string =>
  JSON.stringify([healthOf(state).text, state.status.leader, state.members, state.alarms])

/** The findings, each with its remedy and commands. */
export function findingsContent(findings: readonly Finding[]): Child[] {
  if (findings.length === 0) return [paragraph('The checks of “etcdctl doctor” found no problem.')]
  const needsTls = findings.some(({ commands }) =>
    commands?.some((line) => line.includes('https://')),
  )
  return [
    h('ul', { class: 'findings' }, ...findings.map(findingItem)),
    needsTls &&
      h('p', { class: 'note' }, 'Add your --cacert, --cert and --key flags to these commands.'),
  ]
}

const findingItem = ({ severity, about, what, remedy, commands = [] }: Finding): HTMLElement =>
  h(
    'li',
    {},
    h('span', { class: MARKS[severity] }, severity),
    h(
      'div',
      {},
      paragraph(h('strong', {}, `${about}: `), what),
      h('p', { class: 'note' }, `Fix: ${remedy}`),
      commands.length > 0 && h('pre', {}, commands.join('\n')),
    ),
  )
