import { fromBase64 } from '../../src/base/bytes/byte-string.js'
import { countOf } from '../../src/base/format/count-text.js'
import { nameOfKey } from '../../src/base/format/key-name.js'
import { writeAddress } from '../data/address.js'
import { durationText } from '../data/format-numbers.js'
import { leaseName, leaseOfName } from '../data/hex-ids.js'
import { readLease, renewLease } from '../member/lease-reader.js'
import { CallFailure } from '../member/member-client.js'
import type { LeasesResponse, StatusResponse, TimeToLiveResponse } from '../member/messages.js'
import { button, type Child, h, labelled, link, row, table } from '../page/elements.js'
import { showFormDialog } from '../page/form-dialog.js'
import { emptyBox, fill, type View, type ViewOptions } from '../page/view.js'
import { leaseCountdowns } from './lease-countdowns.js'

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
  return [h('p', { class: 'state weak' }, text), table('Leases', ['Lease'], rows)]
}

/** The leases with their remaining TTL, and the keys of the selected lease. */
export function createLeasesView(options: ViewOptions): View {
  const { page, signal } = options
  const { calls } = page
  const all = h('section', { class: 'card' })
  const one = h('section', { class: 'card', hidden: true })
  const countdown = leaseCountdowns(options)

  const revoke = async (ID: string): Promise<void> => {
    const lease = await readLease(calls, { ID, keys: true }, signal)
    if (lease === undefined) return report(GONE)
    const keys = countOf(lease.keys?.length ?? 0, 'key')
    const isDone = await showFormDialog({
      title: `Revoke lease ${leaseName(ID)}?`,
      text: [h('p', {}, `This deletes ${keys} immediately. It cannot be undone.`)],
      action: 'Revoke',
      isDangerous: true,
      submit: () => calls.call('lease/revoke', { ID }),
    })
    if (isDone) report('The lease was revoked.')
  }
  const renew = async (ID: string): Promise<void> =>
    report((await renewLease(calls, ID, signal)) ? 'The lease was renewed.' : GONE)
  const report = (outcome: string): void => {
    page.notify(outcome)
    load()
  }
  const leaseRow = (lease: TimeToLiveResponse): HTMLElement => {
    const { ID, grantedTTL = '0' } = lease
    return row(
      link(leaseName(ID), writeAddress('leases', { id: leaseName(ID) }), { class: 'code' }),
      countdown(lease),
      durationText(Number(grantedTTL)),
      h(
        'div',
        { class: 'bar' },
        button('Renew', () => renew(ID)),
        button('Revoke…', () => revoke(ID), { class: 'danger' }),
      ),
    )
  }
  const listContent = async (): Promise<Child[]> => {
    const list = await unlessDenied(calls.call<LeasesResponse>('lease/leases', {}, signal))
    if (list === undefined) return [emptyBox(NO_LIST)]
    const { leases = [] } = list
    if (leases.length === 0) return [emptyBox('There are no leases.')]
    const ids = leases.slice(0, SHOWN_LEASES).map(({ ID }) => ID)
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
        h('li', {}, link(nameOfKey(key), writeAddress('keys', { key }), { class: 'code' })),
      )
    return [
      title,
      table('Selected lease', COLUMNS, [leaseRow(lease)]),
      h('h3', {}, `${countOf(keys.length, 'key')} attached`),
      h('ul', {}, ...links),
      keys.length > links.length && h('p', { class: 'note' }, `Showing the first ${SHOWN_KEYS}.`),
    ]
  }
  const load = (): void => {
    const id = shownId
    one.hidden = id === undefined
    if (id !== undefined) void fill({ ...options, region: one, load: () => leaseContent(id) })
    void fill({ ...options, region: all, load: listContent })
  }
  const grant = async (): Promise<void> => {
    let id = ''
    const isDone = await showFormDialog({
      title: 'New lease',
      fields: [{ name: 'TTL', label: 'TTL in seconds', type: 'number', value: '60' }],
      action: 'Grant',
      submit: async ({ TTL = '' }) => {
        id = leaseName((await calls.call<{ ID: string }>('lease/grant', { TTL })).ID)
      },
    })
    if (!isDone) return
    page.notify(`The lease ${id} was granted.`)
    if (!signal.aborted) page.go(writeAddress('leases', { id }))
  }
  const search = h('input', {
    id: 'lease',
    type: 'search',
    autocomplete: 'off',
    spellcheck: 'false',
  })
  const submit = (event: Event): void => {
    event.preventDefault()
    page.go(writeAddress('leases', { id: search.value.trim() }))
  }
  let shownId: string | undefined
  return {
    element: h(
      'div',
      {},
      h('h1', {}, 'Leases'),
      h(
        'form',
        { class: 'bar', submit },
        button('New lease…', grant, { class: 'primary' }),
        button('Refresh', load),
        labelled('Lease ID', search),
        h('button', {}, 'Show'),
      ),
      one,
      all,
    ),
    show({ id }) {
      shownId = id
      search.value = id ?? ''
      load()
    },
  }
}
