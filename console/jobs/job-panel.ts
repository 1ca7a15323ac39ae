/** Shows the jobs of a session above every view. */

import { countOf } from '../../src/base/format/count-text.js'
import { spansOf } from '../../src/key-restore/undo.js'
import { bar, button, h, keyed, link, present } from '../page/elements.js'
import { patch } from '../page/patch.js'
import type { Session } from '../page/session.js'
import type { Page } from '../page/view.js'
import { undoJob } from '../views/keys/bulk/restore-keys.js'
import type { Job, JobEntry } from './job-list.js'
import { isRunning, JobList } from './job-list.js'

/** A job that other clients interrupt often has many spans of revisions. */
const SHOWN_SPANS_MAX = 5

interface JobPanel {
  readonly list: JobList
  readonly element: HTMLElement
}

const panels = new WeakMap<Session, JobPanel>()

/** The panel belongs to the session, so it is discarded when the user changes. */
export function jobPanelOf(page: Page): JobPanel {
  const panel = panels.get(page.session) ?? createPanel(page)
  panels.set(page.session, panel)
  return panel
}

/** Throws if the job cannot start now. */
export function startJob(page: Page, job: Job): void {
  const { list, element } = jobPanelOf(page)
  list.start(job)
  element.querySelector('ul')?.scrollTo(0, 0)
  element.scrollIntoView({ block: 'nearest' })
}

function createPanel(page: Page): JobPanel {
  const { session } = page
  const [summary, items] = [h('summary'), h('ul')]
  const element = h('details', { class: 'jobs card', open: true }, summary, items)
  let shownRunningCount = 0
  const draw = (): void => {
    const { entries, runningCount } = list
    const finishedCount = entries.length - runningCount
    const counts = [
      runningCount > 0 && `${runningCount} running`,
      finishedCount > 0 && `${finishedCount} finished`,
    ]
    summary.textContent = `Jobs: ${present(counts).join(', ')}`
    element.hidden = entries.length === 0
    element.open ||= runningCount !== shownRunningCount
    shownRunningCount = runningCount
    patch(
      items,
      entries.map((entry) => itemOf(page, list, entry)),
    )
  }
  const name = `etcd-console.jobs:${location.pathname}`
  const list = new JobList({
    session,
    storage: {
      read: () => sessionStorage.getItem(name),
      write: (text) =>
        text === undefined ? sessionStorage.removeItem(name) : sessionStorage.setItem(name, text),
    },
    onChange: draw,
    onFinished: () => page.refresher.refresh(),
  })
  addEventListener('pagehide', () => list.save(), { signal: session.signal })
  session.warnBeforeEnd(() =>
    list.runningCount === 0
      ? undefined
      : `${countOf(list.runningCount, 'job is', 'jobs are')} running, and would stop halfway.`,
  )
  draw()
  return { list, element }
}

function itemOf(page: Page, list: JobList, entry: JobEntry): HTMLElement {
  const { id, title, state, text, share, writes, nextSteps = [] } = entry
  const runs = isRunning(entry)
  const controls = runs
    ? [
        h('progress', { 'aria-label': title, value: share }),
        button('Cancel job', () => list.cancel(entry), { disabled: state === 'cancelling' }),
      ]
    : [
        ...nextSteps.map(([label, action]) =>
          typeof action === 'string' ? link(label, action) : button(label, async () => action()),
        ),
        writes.length > 0 && button('Undo…', () => undoJob(page, entry)),
        button('Dismiss', () => list.dismiss(entry), { class: 'quiet' }),
      ]
  const note = runs ? text : revisionsText(writes)
  // Progress changes too often for a screen reader, so only the result is a live region.
  const result = h(
    'p',
    { role: 'status' },
    !runs && h('span', { class: state === 'failed' && 'failure' }, text),
  )
  const lines = h('div', {}, h('strong', {}, title), result, h('p', { class: 'note' }, note))
  return keyed(String(id), h('li', {}, lines, bar(...controls)))
}

/** In the syntax of `etcdctl restore --undo`. */
function revisionsText(writes: JobEntry['writes']): string {
  const spans = spansOf(writes.flatMap(({ revisions }) => revisions))
  const texts = spans.map(({ first, last }) => [...new Set([first, last])].join('..'))
  if (texts.length > SHOWN_SPANS_MAX)
    texts.splice(SHOWN_SPANS_MAX - 1, texts.length - SHOWN_SPANS_MAX, '…')
  return texts.length === 0 ? '' : `Revisions written: ${texts.join(', ')}`
}
