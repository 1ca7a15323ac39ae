import { fromBase64 } from '../../src/base/bytes/byte-string.js'
import { countOf } from '../../src/base/format/count-text.js'
import { writeAddress } from '../data/address.js'
import { durationText } from '../data/format-numbers.js'
import { leaseName, leaseOfName } from '../data/hex-ids.js'
import { shownName } from '../data/keys/shown-name.js'
import { readLease, renewLease } from '../member/lease-reader.js'
import { RepeatingCalls } from '../member/lost-response.js'
import { CallFailure } from '../member/member-client.js'
import type { LeasesResponse, StatusResponse, TimeToLiveResponse } from '../member/messages.js'
import { act, oneChange } from '../page/act.js'
import {
  bar,
  button,
  type Child,
  h,
  keyed,
  labelled,
  link,
  PLAIN_INPUT,
  row,
  table,
  warning,
} from '../page/elements.js'
import { live } from '../page/live.js'
import { emptyBox, signalSequence, type View, type ViewOptions } from '../page/view.js'

/** Limited because each lease takes a separate TimeToLive request. */
const SHOWN_LEASES = 100
const SHOWN_KEYS = 200
const GONE = 'This lease has expired or was revoked.'
const NO_LIST =
  'Your user may not list the leases, because that needs read permission for the keys of all leases. Enter a lease ID above, or follow the Lease link of a key.'
const COLUMNS = ['Lease', 'Remaining TTL', 'Granted TTL', '']

/** Resolves to undefined if the user lacks the permission for a call. */
const unlessDenied = <Result>(call: Promise<Result>): Promise<Result | undefined> =>
  call.catch((error: unknown) => {
    if (error instanceof CallFailure && error.kind === 'denied') return undefined
    throw error
  })

function leaderlessList(ids: readonly string[], count: number): HTMLElement[] {
  const text = `This member has no leader, so the TTLs are unknown. It has ${countOf(count, 'lease')}.`
  const rows = ids.map((id) => row(h('span', { class: 'code' }, leaseName(id))))
  return [warning(text), table('Leases', ['Lease'], rows)]
}

/** The leases with their remaining TTL, and the keys of the selected lease. */
export function createLeasesView(options: ViewOptions): View {
  const { page, signal } = options
  const { calls } = page
  const all = h('section', { class: 'card' })
  const selected = h('div')
  const nextSignal = signalSequence(signal)

  const revoke = async (ID: string): Promise<void> => {
    const lease = await readLease(calls, { ID, keys: true }, signal)
    if (lease === undefined) return report(GONE)
    const keys = countOf(lease.keys?.length ?? 0, 'key')
    await act(page, {
      title: `Revoke lease ${leaseName(ID)}?`,
      text: [`This deletes ${keys} immediately. It cannot be undone.`],
      action: 'Revoke',
      isDangerous: true,
      submit: oneChange('lease/revoke', { ID }, 'The lease was revoked.'),
    })
  }
  const renew = async (ID: string): Promise<void> => {
    const isRenewed = await new RepeatingCalls(calls).repeat(() => renewLease(calls, ID, signal))
    report(isRenewed ? 'The lease was renewed.' : GONE)
  }
  const report = (outcome: string): void => {
    page.notify(outcome)
    page.refresher.refresh()
  }
  const leaseRow = ({ ID, TTL = '0', grantedTTL = '0' }: TimeToLiveResponse): HTMLElement =>
    keyed(
      ID,
      row(
        link(leaseName(ID), writeAddress('leases', { id: leaseName(ID) }), { class: 'code' }),
        durationText(Number(TTL)),
        durationText(Number(grantedTTL)),
        bar(
          button('Renew', () => renew(ID)),
          button('Revoke…', () => revoke(ID), { class: 'danger' }),
        ),
      ),
    )
  const listContent = async (): Promise<Child[]> => {
    const list = await unlessDenied(calls.call<LeasesResponse>('lease/leases', {}, signal))
    if (list === undefined) return [emptyBox(NO_LIST)]
    const { leases = [] } = list
    if (leases.length === 0) return [emptyBox('There are no leases.')]
    // A member lists them by expiry, so each renewal would move a row.
    const ids = leases
      .map(({ ID }) => ID)
      .sort()
      .slice(0, SHOWN_LEASES)
    // Only the leader knows the TTLs.
    const { leader } = await calls.call<StatusResponse>('maintenance/status', {}, signal)
    if (leader === undefined) return leaderlessList(ids, leases.length)
    const found = await Promise.all(ids.map((ID) => readLease(calls, { ID }, signal)))
    const rest = leases.length - ids.length
    const more = `${countOf(rest, 'more lease')} not shown. Search for a lease by its ID.`
    return [
      table('Leases', COLUMNS, found.filter((lease) => lease !== undefined).map(leaseRow)),
      rest > 0 && h('p', { class: 'note' }, more),
    ]
  }
  const leaseContent = async (name: string): Promise<Child[]> => {
    const ID = leaseOfName(name)
    const lease = await readLease(calls, { ID, keys: true }, signal)
    const title = h('h2', {}, `Lease ${leaseName(ID)}`)
    if (lease === undefined) return [title, emptyBox(GONE)]
    const { keys = [] } = lease
    const links = keys
      .slice(0, SHOWN_KEYS)
      .map(fromBase64)
      .map((key) =>
        h('li', {}, link(shownName(key), writeAddress('keys', { key }), { class: 'code' })),
      )
    return [
      title,
      table('Selected lease', COLUMNS, [leaseRow(lease)]),
      h('h3', {}, `${countOf(keys.length, 'key')} attached`),
      h('ul', {}, ...links),
      keys.length > links.length && h('p', { class: 'note' }, `Showing the first ${SHOWN_KEYS}.`),
    ]
  }
  const grant = async (): Promise<void> => {
    const [random = 0n] = crypto.getRandomValues(new BigUint64Array(1))
    const ID = String((random >> 1n) | 1n)
    const id = leaseName(ID)
    const isDone = await act(page, {
      title: 'New lease',
      fields: [{ name: 'TTL', label: 'TTL in seconds', type: 'number', value: '60' }],
      action: 'Grant',
      submit: oneChange('lease/grant', { ID }, `The lease ${id} was granted.`),
    })
    if (isDone && !signal.aborted) page.go(writeAddress('leases', { id }))
  }
  const search = h('input', { ...PLAIN_INPUT, id: 'lease', type: 'search' })
  const submit = (): unknown => page.go(writeAddress('leases', { id: search.value.trim() }))
  live({ ...options, region: all, load: listContent })
  return {
    element: h(
      'div',
      {},
      h('h1', {}, 'Leases'),
      h(
        'form',
        { class: 'bar', submit },
        button('New lease…', grant, { class: 'primary' }),
        labelled('Lease ID', search),
        h('button', {}, 'Show'),
      ),
      selected,
      all,
    ),
    show({ id }) {
      search.value = id ?? ''
      const until = nextSignal()
      selected.replaceChildren()
      if (id === undefined) return
      const region = selected.appendChild(h('section', { class: 'card' }))
      live({ page, signal: until, region, load: () => leaseContent(id) })
    },
  }
}
