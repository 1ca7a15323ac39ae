/** The examples of a manual, as files. */
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

export const ROOT = resolve(import.meta.dirname, '../..')

export interface Example {
  /** The line on which its code begins. */
  readonly line: number
  readonly code: string
  /** The output that the manual shows, or undefined if it shows none. */
  readonly printed: string | undefined
}

/** Each JavaScript block, with the text block that follows it. */
export function examplesOf(page: string): readonly Example[] {
  const text = readFileSync(join(ROOT, page), 'utf8')
  const blocks = text.matchAll(/^```js\n(.*?)^```\n(?:\n```text\n(.*?)^```)?/gms)
  return [...blocks].map(({ index, 1: code = '', 2: printed }) => ({
    code,
    printed,
    line: text.slice(0, index).split('\n').length + 1,
  }))
}
