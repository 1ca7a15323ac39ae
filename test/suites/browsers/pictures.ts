import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../interop/support/member-process.js'

const DIRECTORY = join(ROOT, '.tmp/pictures')

/** Saves a screenshot for manual review, because no assertion checks the appearance. */
export function keepPicture(name: string, png: Uint8Array): void {
  mkdirSync(DIRECTORY, { recursive: true })
  writeFileSync(join(DIRECTORY, `${name.replace(/\W+/g, '-')}.png`), png)
}
