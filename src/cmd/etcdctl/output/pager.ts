/** In a terminal, long output goes to a pager, following git's rules. */
import type { Screen } from '../../../cli/console.js'
import type { Session } from '../session/session.js'
import type { Pager } from './pager-process.js'

const DEFAULT_PAGER = 'less'

/** Prints the strings, through a pager if they do not fit on the screen. */
export async function page(
  { console, environment }: Pick<Session, 'console' | 'environment'>,
  texts: AsyncIterable<string> | Iterable<string>,
): Promise<void> {
  const { PAGER: pager = DEFAULT_PAGER, TERM: term } = environment
  const { screen } = console
  const hasPager = pager !== '' && pager !== 'cat' && term !== 'dumb'
  if (screen === undefined || !hasPager) {
    for await (const text of texts) console.out(text)
    return
  }
  let held = ''
  let rows = 0
  let reader: Pager | undefined
  try {
    for await (const text of texts) {
      if (reader === undefined) {
        held += text
        rows += rowsOf(text, screen)
        if (rows < screen.rows) continue
        // Most output fits: the pager's code is loaded only when it is needed.
        const { startPager } = await import('./pager-process.js')
        reader = (await startPager(pager, environment)) ?? {
          write: async (all) => console.out(all),
        }
      }
      await reader.write(held === '' ? text : held)
      held = ''
      if (reader.hasExited?.() === true) return
    }
    console.out(held)
  } finally {
    await reader?.end?.()
  }
}

/** The number of screen rows that the text occupies, with wrapping. */
function rowsOf(text: string, { columns }: Screen): number {
  const lines = text.split('\n')
  return lines.reduce((sum, line) => sum + Math.ceil(line.length / columns || 1), -1)
}
