import { nameOf } from '../../data/cluster/examination.js'
import { readMembers } from '../../member/cluster-reader.js'
import type { Unreported } from '../../member/overview-reader.js'
import type { Child } from '../../page/elements.js'
import { button, h, titleBar } from '../../page/elements.js'
import { live } from '../../page/live.js'
import type { ViewOptions } from '../../page/view.js'

const INTERVAL_MS = 10_000

interface MembersCard<Report> {
  readonly title: string
  /** What a member reports, in the notes about those that do not: `clients`. */
  readonly subject: string
  readonly label: string
  readonly read: (member: Readonly<{ id: string; name: string }>) => Promise<Unreported | Report>
  readonly show: (reports: readonly Report[]) => Child[]
}

/** Combines the reports of all members. They need the root role, so they load only after a click. */
export function membersCard<Report extends object>(
  { page, signal }: ViewOptions,
  { title, subject, label, read, show }: MembersCard<Report>,
): HTMLElement {
  const reasons: Readonly<Record<Unreported, string>> = {
    UNREACHABLE: 'is not responding',
    NOT_OFFERED: `does not record ${subject}: it runs etcd`,
    NOT_SHARED: `shows its ${subject} only in its own console, because the peers do not use mutual TLS`,
  }
  const load = async (): Promise<Child[]> => {
    const members = await readMembers(page.calls, signal)
    const results = await Promise.all(members.map((one) => read({ id: one.ID, name: nameOf(one) })))
    const notes = members.map((member, at) => {
      const result = results[at]
      return (
        typeof result === 'string' &&
        h('p', { class: 'note' }, `${nameOf(member)} ${reasons[result]}.`)
      )
    })
    return [...notes, ...show(results.filter((result) => typeof result !== 'string') as Report[])]
  }
  const region = h('div')
  let refresh: (() => void) | undefined
  const start = button(label, () => {
    start.textContent = label.replace('Show', 'Refresh')
    refresh?.()
    refresh ??= live({ page, signal, region, load, intervalMs: INTERVAL_MS })
  })
  return h('section', { class: 'card' }, titleBar(title, start), region)
}
