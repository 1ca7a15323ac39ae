/** In a terminal, long output goes to a pager, following git's rules. */
import { textFromBytes } from '../../../base/bytes/byte-text.js'
import type { Screen } from '../../../cli/console.js'
import { type Output, outputBytes, printOutput } from '../../../cli/printable.js'
import type { Session } from '../session/session.js'
import type { Pager } from './pager-process.js'

const DEFAULT_PAGER = 'less'

/** Prints the outputs, through a pager if they do not fit on the screen. */
export async function page(
  { console, environment }: Pick<Session, 'console' | 'environment'>,
  outputs: AsyncIterable<Output> | Iterable<Output>,
): Promise<void> {
  const { PAGER: pager = DEFAULT_PAGER, TERM: term } = environment
  const { screen } = console
  const hasPager = pager !== '' && pager !== 'cat' && term !== 'dumb'
  if (screen === undefined || !hasPager) {
    for await (const output of outputs) printOutput(console, output)
    return
  }
  const held: Uint8Array[] = []
  let rows = 0
  let reader: Pager | undefined
  try {
    for await (const output of outputs) {
      const bytes = outputBytes(output)
      held.push(bytes)
      if (reader === undefined) {
        rows += rowsOf(textFromBytes(bytes), screen)
        if (rows < screen.rows) continue
        // Most output fits: the pager's code is loaded only when it is needed.
        const { startPager } = await import('./pager-process.js')
        reader = (await startPager(pager, environment)) ?? {
          write: async (all) => console.out(all),
        }
      }
      for (const chunk of held.splice(0)) await reader.write(chunk)
      if (reader.hasExited?.() === true) return
    }
    for (const chunk of held) console.out(chunk)
  } finally {
    await reader?.end?.()
  }
}

/** The number of screen rows that the text occupies, with wrapping. */
function rowsOf(text: string, { columns }: Screen): number {
  const lines = text.split('\n')
  return lines.reduce((sum, line) => sum + Math.ceil(line.length / columns || 1), -1)
}
