import { ChartSamples, SERIES } from '../../data/cluster/history.js'
import { idName } from '../../data/hex-ids.js'
import { CallFailure } from '../../member/member-client.js'
import type { MemberListResponse } from '../../member/messages.js'
import { readHistory } from '../../member/overview-reader.js'
import { h } from '../../page/elements.js'
import { failureBox, isAborted, repeat, type View, type ViewOptions } from '../../page/view.js'
import { type ChartCard, type ChartedMember, chartCard } from './chart-card.js'
import { createClientsCard } from './clients-card.js'
import { createSlowestCard } from './slow-requests-card.js'

/** Members take a sample every 10 s. */
const INTERVAL_MS = 20_000
const NO_PLOTS = 'The charts could not be loaded. Reload the page to try again.'

/** The last hour of all members, their busiest clients and their slowest requests. */
export function createChartsView({ page, signal }: ViewOptions): View {
  const { calls } = page
  const failure = h('div')
  const missing = h('p', { class: 'state weak', role: 'status', hidden: true })
  const grid = h('div', { class: 'charts' })
  let cards: readonly ChartCard[] = []
  const loading = import('../../plot/plot.js')
    .catch(() => undefined)
    .then((loaded) => {
      cards = SERIES.map((series) => chartCard(series, { createPlot: loaded?.createPlot, signal }))
      grid.append(...cards.map(({ element }) => element))
      if (loaded === undefined) grid.before(h('p', { class: 'state weak' }, NO_PLOTS))
    })
  const slowest = createSlowestCard({ page, signal })
  const clients = createClientsCard({ page, signal }, () => members)
  const body = h('div', { hidden: true }, grid, clients, slowest.element)
  const histories = new Map<string, ChartSamples>()
  let members: readonly ChartedMember[] = []

  const draw = (): void => {
    const text = missingText(members)
    missing.hidden = text === ''
    if (missing.textContent !== text) missing.textContent = text
    body.hidden = false
    for (const card of cards) card.show(members, Date.now())
  }
  const refresh = async (): Promise<void> => {
    const list = await calls.call<MemberListResponse>(
      'cluster/member/list',
      { linearizable: false },
      signal,
    )
    members = (list.members ?? [])
      .map(({ ID, name }) => {
        const history = histories.get(ID) ?? new ChartSamples()
        histories.set(ID, history)
        return { id: ID, name: name || idName(ID), history }
      })
      .sort((one, other) => (one.name < other.name ? -1 : 1))
    slowest.offer(members)
    await loading
    // An unresponsive member must not delay the charts of the others.
    const requests = members.map(async ({ id, history }) => {
      history.update(await readHistory(calls, id, signal), Date.now())
      draw()
    })
    await Promise.all(requests)
  }
  void repeat(INTERVAL_MS, signal, async () => {
    try {
      await refresh()
      failure.replaceChildren()
    } catch (error) {
      if (signal.aborted || isAborted(error)) return
      // The banner reports the outage. Keep the known data and advance the time axis.
      if (error instanceof CallFailure && error.kind === 'unreachable' && !body.hidden) draw()
      else failure.replaceChildren(failureBox(error))
    }
  })
  const title = h('h1', {}, 'Charts of the last hour')
  return { element: h('div', {}, title, failure, missing, body), show: () => undefined }
}

/** Explains which members have no current data. */
function missingText(members: readonly ChartedMember[]): string {
  const named = (state: ChartSamples['state']): string =>
    members.flatMap(({ name, history }) => (history.state === state ? [name] : [])).join(', ')
  const [down, without] = [named('down'), named('not-offered')]
  return [
    down && `No response from ${down}. Lines end at the last known sample.`,
    without &&
      `No history for ${without}: etcd records none, and a member that requires client certificates but no peer certificates withholds it.`,
  ]
    .filter((text) => text !== '')
    .join(' ')
}
