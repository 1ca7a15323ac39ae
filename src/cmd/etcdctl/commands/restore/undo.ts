/** Plans `etcdctl restore --undo`. */
import { keyListText } from '../../../../base/format/key-name.js'
import { visibleText } from '../../../../base/format/visible-text.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import type { KeyRange, KeyStore } from '../../../../key-restore/key-store.js'
import {
  type KeyEvent,
  planUndo,
  type RevisionSpan,
  spansOf,
  type UndoPlan,
} from '../../../../key-restore/undo.js'
import type { Session } from '../../session/session.js'
import type { BackupHistory } from './backup-history.js'
import { type RevisionChange, revisionChanges } from './revision-changes.js'
import { compacted, futureRevision } from './selection.js'

/** Parses `7`, `7..9`, and lists of those with commas. */
export function parseRevisions(text: string): readonly RevisionSpan[] {
  return spansOf(
    text.split(',').map((part) => {
      const [, from, to = from] = /^(\d{1,16})(?:\.\.(\d{1,16}))?$/.exec(part.trim()) ?? []
      const [first, last] = [Number(from), Number(to)]
      if (first >= 1 && last >= first) return { first, last }
      throw badArguments(
        `--undo "${visibleText(part)}" is not a revision or a range of them: write 48211, ` +
          '48211..48230, or several of these with commas',
      )
    }),
  )
}

const spansText = (spans: readonly RevisionSpan[]): string =>
  spans.map(({ first, last }) => (first === last ? first : `${first}..${last}`)).join()

/** `revision 7`, `revisions 7..9,12`. */
export function revisionsText(spans: readonly RevisionSpan[]): string {
  const text = spansText(spans)
  return `${/^\d+$/.test(text) ? 'revision' : 'revisions'} ${text}`
}

/** With `--from`, the changes come from the backups, and only the later ones from the cluster. */
export async function planUndoOf(
  session: Session,
  store: KeyStore,
  { range, revisions }: Readonly<{ range: KeyRange; revisions: readonly RevisionSpan[] }>,
): Promise<UndoPlan> {
  const plan = (backups?: BackupHistory): Promise<UndoPlan | undefined> => {
    async function* changes({ first, last }: RevisionSpan) {
      const highest = revisions.at(-1)?.last ?? 0
      if (highest > last) throw futureRevision(highest, last)
      const next = backups === undefined ? first : Math.max(first, (yield* backups) + 1)
      const onCompacted = (oldest: number): never => {
        if (backups === undefined) throw compacted(first)
        throw gap(next, oldest, 'Wait for --backup-log-interval')
      }
      yield* revisionChanges(session, { range, first: next, last, onCompacted })
    }
    return planUndo(store, { range, revisions, events: (span) => eventsOf(changes(span)) })
  }
  const onGap = (first: number, next: number): never => {
    throw gap(first, next, 'Use other backups')
  }
  const request = { range, first: revisions[0]?.first ?? 1, onGap }
  const found = session.flags.isGiven('from')
    ? await (await import('./backup-history.js')).withBackupHistory(session, request, plan)
    : await plan()
  if (found !== undefined) {
    warnOfDeferredKeys(session, found, revisions)
    return found
  }
  throw new CommandFailure(
    `nothing to undo: ${revisionsText(revisions)} changed none of the selected keys. Check the ` +
      'revision with "etcdctl history", and whether the key needs --prefix',
  )
}

/** The report cannot name such a key if it is missing both now and in the source. */
function warnOfDeferredKeys(
  { console }: Session,
  { deferredKeys = new Map() }: UndoPlan,
  revisions: readonly RevisionSpan[],
): void {
  const [earliest] = deferredKeys.values()
  if (earliest === undefined) return
  const later = spansText(revisions.filter(({ last }) => last >= earliest))
  console.err(
    'Warning: these keys were also written between the listed revisions, and are not reverted: ' +
      `${keyListText([...deferredKeys.keys()])}. To revert them, repeat with --undo ${later}.\n`,
  )
}

async function* eventsOf(
  chunks: AsyncIterable<readonly RevisionChange[]>,
): AsyncGenerator<readonly KeyEvent[], void, void> {
  for await (const changes of chunks)
    yield changes.flatMap(({ revision, keys }) => keys.map((key) => ({ key, revision })))
}

const gap = (first: number, next: number, advice: string): CommandFailure =>
  new CommandFailure(
    '--undo needs every later change, but the backups lack ' +
      `${revisionsText([{ first, last: next - 1 }])}. ${advice}, or restore with --rev`,
  )
