import { keyOfName } from '../../../src/base/format/key-name.js'
import { writeAddress } from '../../data/address.js'
import { shownName } from '../../data/keys/shown-name.js'
import type { StatusResponse } from '../../member/messages.js'
import { h, labelled, link, PLAIN_INPUT } from '../../page/elements.js'
import { patch } from '../../page/patch.js'
import { failureBox, type View, type ViewOptions } from '../../page/view.js'
import { revisionOfTime } from './key-location.js'
import { sessionWatchOf } from './session-watch.js'

/** Live changes of all keys with a prefix. */
export function createWatchView({ page, signal }: ViewOptions): View {
  const watch = sessionWatchOf(page.session)
  const failure = h('div')
  const prefix = h('input', {
    ...PLAIN_INPUT,
    id: 'prefix',
    type: 'search',
    placeholder: 'all keys',
  })
  const from = h('input', { ...PLAIN_INPUT, id: 'from', size: 14, placeholder: 'now, or 14:05' })
  const submit = (): unknown =>
    startRevision({ page, signal }, from.value).then(
      (rev) => {
        watch.stop()
        page.go(writeAddress('watch', { prefix: keyOfName(prefix.value), rev }))
      },
      (error: unknown) => failure.replaceChildren(failureBox(error)),
    )
  const form = h(
    'form',
    { class: 'bar', submit },
    labelled('Prefix', prefix),
    labelled('From revision', from),
    h('button', { class: 'primary' }, 'Watch'),
  )
  const parts = [form, failure, leaderWarning({ page, signal }), watch.element]
  return {
    element: h('div', {}, h('h1', {}, 'Watch'), ...parts),
    show({ prefix: given = '', rev = '' }) {
      prefix.value = shownName(given)
      from.value = rev
      failure.replaceChildren()
      watch.follow(given, rev)
    },
  }
}

/** The first revision to watch for a typed revision or time of day. Rejects other input. */
async function startRevision(options: ViewOptions, typed: string): Promise<string> {
  const timed = await revisionOfTime(options, typed)
  return timed === undefined ? typed.replace(/[\s,]/g, '') : String(Number(timed.revision) + 1)
}

/** A member without a leader accepts a watch, but gets no events. */
function leaderWarning({ page, signal }: ViewOptions): HTMLElement {
  const text = 'This member has no leader, so it receives no changes. '
  const more = link('Open the Cluster view', writeAddress('cluster'))
  const warning = h('p', { class: 'state failure', role: 'alert' }, text, more)
  const region = h('div')
  const read = async (): Promise<void> => {
    const { leader } = await page.calls.call<StatusResponse>('maintenance/status', {}, signal)
    patch(region, [leader === undefined && warning])
  }
  page.refresher.add({ signal, read, fail: () => undefined })
  return region
}
