/** The section of `top` on the busiest clients of the cluster. */
import { busiestGroups, librariesOf } from '../../../../diagnosis/client-groups.js'
import { alignedLines } from '../../output/aligned-lines.js'
import type { ClientLists } from '../clients/client-lists.js'
import { LOAD_COLUMNS, loadCells } from '../clients/report.js'

const SHOWN_MAX = 5

/** The lines of the section. A string is the reason why no member was asked. */
export function clientLines(clients: ClientLists | string | undefined): readonly string[] {
  if (clients === undefined) return []
  if (typeof clients === 'string') return ['', `Busiest clients are not known: ${clients}`]
  const rows = busiestGroups(clients.lists)
    .slice(0, SHOWN_MAX)
    .map((group) => [...loadCells(group, group), librariesOf(group).join(', ')])
  return [
    '',
    ...(rows.length === 0
      ? []
      : [
          'Busiest clients; `etcdctl clients` lists all',
          ...alignedLines([...LOAD_COLUMNS, 'library'], rows),
        ]),
    ...clients.unlisted.map(({ name, failure }) => `Clients of ${name} are not known: ${failure}`),
  ]
}
