import { writeAddress } from '../data/address.js'
import { fromBase64 } from '../data/byte-string.js'
import { countOf, durationText } from '../data/format-numbers.js'
import { idName, leaseOfName } from '../data/hex-ids.js'
import { nameOfKey } from '../data/keys/key-name.js'
import type { MemberClient } from '../member/member-client.js'
import type { LeasesResponse, StatusResponse, TimeToLiveResponse } from '../member/messages.js'
import { button, h, labelled, link, row, table } from '../page/elements.js'
import { showFormDialog } from '../page/form-dialog.js'
import { emptyBox, fill, isAborted, messageOf, type View, type ViewOptions } from '../page/view.js'

/** Limited because each lease takes a separate TimeToLive request. */
const SHOWN_LEASES = 100
const SHOWN_KEYS = 200

const timeToLive = (calls: MemberClient, ID: string, keys: boolean): Promise<TimeToLiveResponse> =>
  calls.call('lease/timetolive', { ID, keys })

function leaderlessList(ids: readonly string[], count: number): HTMLElement[] {
  const text = `This member has no leader, so the TTLs are unknown. It has ${countOf(count, 'lease')}.`
  const rows = ids.map((id) => row(h('span', { class: 'code' }, idName(id))))
  return [h('p', { class: 'state weak' }, text), table('Leases', ['Lease'], rows)]
}

/** The leases with their remaining TTL, and the keys of the selected lease. */
export function createLeasesView(options: ViewOptions): View {
  const { page, signal } = options
  const { calls } = page
  const all = h('section', { class: 'card' })
  const one = h('section', { class: 'card', hidden: true })
  const clocks = new Map<HTMLElement, number>()

  /** A live countdown. */
  const clock = ({ TTL = '0' }: TimeToLiveResponse): HTMLElement => {
    const element = h('span', {}, durationText(Number(TTL)))
    clocks.set(element, performance.now() + Number(TTL) * 1000)
    return element
  }
  const tick = setInterval(() => {
    for (const [element, endMs] of clocks) {
      const left = (endMs - performance.now()) / 1000
      element.textContent = left > 0 ? durationText(left) : 'expired'
      if (left <= 0) clocks.delete(element)
    }
  }, 1000)
  signal.addEventListener('abort', () => clearInterval(tick))

  const revoke = async (id: string): Promise<void> => {
    const { keys = [] } = await timeToLive(calls, id, true)
    const isDone = await showFormDialog({
      title: `Revoke lease ${idName(id)}?`,
      text: [
        h('p', {}, `This deletes ${countOf(keys.length, 'key')} immediately. It cannot be undone.`),
      ],
      action: 'Revoke',
      isDangerous: true,
      submit: () => calls.call('lease/revoke', { ID: id }),
    })
    if (!isDone) return
    page.notify('The lease was revoked.')
    load()
  }
  const renew = async (id: string): Promise<void> => {
    const end = new AbortController()
    for await (const _ of calls.stream('lease/keepalive', { ID: id }, end.signal)) break
    end.abort()
    page.notify('The lease was renewed.')
    load()
  }
  const leaseRow = (lease: TimeToLiveResponse): HTMLElement => {
    const { ID, grantedTTL = '0' } = lease
    const act = (run: (id: string) => Promise<void>) => () =>
      run(ID).catch((error: unknown) => isAborted(error) || page.notify(messageOf(error)))
    return row(
      link(idName(ID), writeAddress('leases', { id: idName(ID) }), { class: 'code' }),
      clock(lease),
      durationText(Number(grantedTTL)),
      h(
        'div',
        { class: 'bar' },
        button('Renew', act(renew)),
        button('Revoke…', act(revoke), { class: 'danger' }),
      ),
    )
  }
  const load = (): void => {
    clocks.clear()
    void fill({
      ...options,
      region: all,
      load: async () => {
        const { leases = [] } = await calls.call<LeasesResponse>('lease/leases', {}, signal)
        if (leases.length === 0) return [emptyBox('There are no leases.')]
        const ids = leases.slice(0, SHOWN_LEASES).map(({ ID }) => ID)
        // Only the leader knows the TTLs.
        const { leader } = await calls.call<StatusResponse>('maintenance/status', {}, signal)
        if (leader === undefined) return leaderlessList(ids, leases.length)
        const found = await Promise.all(ids.map((id) => timeToLive(calls, id, false)))
        const alive = found.filter(({ TTL = '0' }) => Number(TTL) >= 0)
        const rest = leases.length - ids.length
        return [
          table('Leases', ['Lease', 'Remaining TTL', 'Granted TTL', ''], alive.map(leaseRow)),
          rest > 0 &&
            h(
              'p',
              { class: 'note' },
              `${countOf(rest, 'more lease')} not shown. Search for a lease by its ID.`,
            ),
        ]
      },
    })
    if (shownId !== undefined) showOne(shownId)
  }
  const showOne = (name: string): void => {
    void fill({
      ...options,
      region: one,
      load: async () => {
        const lease = await timeToLive(calls, leaseOfName(name), true)
        const title = h('h2', {}, `Lease ${name}`)
        if (Number(lease.TTL ?? '0') < 0)
          return [title, emptyBox('This lease has expired or was revoked.')]
        const keys = (lease.keys ?? []).map(fromBase64)
        const links = keys
          .slice(0, SHOWN_KEYS)
          .map((key) =>
            h('li', {}, link(nameOfKey(key), writeAddress('keys', { key }), { class: 'code' })),
          )
        return [
          title,
          h(
            'p',
            {},
            'Expires in ',
            clock(lease),
            `, with ${countOf(keys.length, 'key')} attached.`,
          ),
          h('ul', {}, ...links),
          keys.length > links.length &&
            h('p', { class: 'note' }, `Showing the first ${SHOWN_KEYS}.`),
        ]
      },
    })
  }
  const grant = async (): Promise<void> => {
    const isDone = await showFormDialog({
      title: 'New lease',
      fields: [{ name: 'TTL', label: 'TTL in seconds', type: 'number', value: '60' }],
      action: 'Grant',
      submit: ({ TTL = '' }) => calls.call('lease/grant', { TTL }),
    })
    if (isDone) load()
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
  load()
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
      one.hidden = id === undefined
      if (id !== undefined) showOne(id)
    },
  }
}
