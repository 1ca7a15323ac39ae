import { prioritiesText } from '../../../src/diagnosis/check-leader-priority.js'
import type { Finding, Severity } from '../../../src/diagnosis/finding.js'
import { type ClusterReport, diagnose, nameOf } from '../../data/cluster/examination.js'
import { type ClusterState, healthOf } from '../../member/cluster-reader.js'
import { readClusterReport } from '../../member/report-reader.js'
import { button, type Child, h, present } from '../../page/elements.js'
import { patch } from '../../page/patch.js'
import { isAborted, messageOf, type ViewOptions } from '../../page/view.js'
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
  /** Runs the checks if they are due, or if the cluster's health or membership has changed. */
  update(state: ClusterState): void
}

/** The findings of `etcdctl doctor` and the state of backups, for all members. */
export function diagnosisCards({ page, signal }: ViewOptions): DiagnosisCards {
  const list = h('div', {}, h('p', { class: 'note' }, 'Checking the cluster…'))
  const unchecked = h('ul', { class: 'note' })
  const details = h('details', { hidden: true }, h('summary', {}, 'Not checked'), unchecked)
  const checkedAt = h('span', { class: 'note end' })
  const backups = h('section', { class: 'card', hidden: true })
  let latest: ClusterState | undefined
  let checked = { fingerprint: '', atMs: 0 }
  let isChecking = false

  const show = (report: ClusterReport): void => {
    const diagnosis = diagnose(report)
    const priorities = prioritiesText(
      report.members.map(({ member, metrics }) => ({ name: nameOf(member), metrics })),
    )
    const note = priorities !== undefined && h('p', { class: 'note' }, priorities)
    patch(list, present([...findingsContent(diagnosis.findings), note]))
    patch(
      unchecked,
      diagnosis.unchecked.map((text) => h('li', {}, text)),
    )
    patch(backups, present(backupsContent(report)))
    checkedAt.textContent = `Checked at ${new Date().toTimeString().slice(0, 8)}`
  }
  const check = async (): Promise<void> => {
    if (isChecking || latest === undefined) return
    isChecking = true
    checked = { fingerprint: fingerprintOf(latest), atMs: performance.now() }
    let hasFailed = false
    try {
      show(await readClusterReport(page.calls, latest, signal))
    } catch (error) {
      if (signal.aborted || isAborted(error)) return
      hasFailed = true
      patch(list, [
        h('p', { class: 'state weak' }, `The checks could not run: ${messageOf(error)}`),
      ])
    } finally {
      isChecking = false
    }
    for (const part of [details, backups, checkedAt]) part.hidden = hasFailed
  }
  const title = h(
    'div',
    { class: 'bar title' },
    h('h2', {}, 'Diagnosis'),
    checkedAt,
    button('Check again', check),
  )
  return {
    findings: h('section', { class: 'card' }, title, list, details),
    backups,
    update(state) {
      latest = state
      const isDue = performance.now() - checked.atMs >= INTERVAL_MS
      if (isDue || fingerprintOf(state) !== checked.fingerprint) void check()
    },
  }
}

const fingerprintOf = (state: ClusterState): string =>
  JSON.stringify([healthOf(state).text, state.status.leader, state.members, state.alarms])

function findingsContent(findings: readonly Finding[]): Child[] {
  if (findings.length === 0) return [h('p', {}, 'The checks of “etcdctl doctor” found no problem.')]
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
      h('p', {}, h('strong', {}, `${about}: `), what),
      h('p', { class: 'note' }, `Fix: ${remedy}`),
      commands.length > 0 && h('pre', {}, commands.join('\n')),
    ),
  )
