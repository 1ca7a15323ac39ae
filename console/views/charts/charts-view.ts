import { ChartSamples, SERIES } from '../../data/cluster/history.js'
import { idName } from '../../data/hex-ids.js'
import { readMembers } from '../../member/cluster-reader.js'
import { readHistory } from '../../member/overview-reader.js'
import type { Child } from '../../page/elements.js'
import { h, warning } from '../../page/elements.js'
import { live } from '../../page/live.js'
import { patch } from '../../page/patch.js'
import type { View, ViewOptions } from '../../page/view.js'
import { type ChartCard, type ChartedMember, chartCard } from './chart-card.js'
import { createClientsCard } from './clients-card.js'
import { createSlowestCard } from './slow-requests-card.js'

/** Members take a sample every 10 s. */
const INTERVAL_MS = 10_000
const NO_PLOTS = 'The charts could not be loaded. Reload the page to try again.'

/** The last hour of all members, their busiest clients and their slowest requests. */
export function createChartsView({ page, signal }: ViewOptions): View {
  const { calls } = page
  const region = h('div')
  const missing = h('p', { class: 'state weak', role: 'status', hidden: true })
  const grid = h('div', { class: 'charts' })
  let cards: readonly ChartCard[] = []
  const loading = import('../../plot/plot.js')
    .catch(() => undefined)
    .then((loaded) => {
      cards = SERIES.map((series) => chartCard(series, { createPlot: loaded?.createPlot, signal }))
      grid.append(...cards.map(({ element }) => element))
      if (loaded === undefined) grid.before(warning(NO_PLOTS))
    })
  const slowest = createSlowestCard({ page, signal })
  const clients = createClientsCard({ page, signal })
  const body = h('div', {}, grid, clients, slowest)
  const histories = new Map<string, ChartSamples>()
  let members: readonly ChartedMember[] = []

  const draw = (): void => {
    const text = missingText(members)
    missing.hidden = text === ''
    if (missing.textContent !== text) missing.textContent = text
    patch(region, [missing, body])
    for (const card of cards) card.show(members, Date.now())
  }
  const load = async (): Promise<Child[]> => {
    members = (await readMembers(calls, signal))
      .map(({ ID, name }) => {
        const history = histories.get(ID) ?? new ChartSamples()
        histories.set(ID, history)
        return { id: ID, name: name || idName(ID), history }
      })
      .sort((one, other) => (one.name < other.name ? -1 : 1))
    await loading
    // An unresponsive member must not delay the charts of the others.
    const requests = members.map(async ({ id, history }) => {
      history.update(await readHistory(calls, id, signal), Date.now())
      draw()
    })
    await Promise.all(requests)
    return [missing, body]
  }
  live({ page, signal, region, load, intervalMs: INTERVAL_MS })
  const title = h('h1', {}, 'Charts of the last hour')
  return { element: h('div', {}, title, region), show: () => undefined }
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
