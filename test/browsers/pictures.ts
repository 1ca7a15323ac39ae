import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../interop/support/member-process.js'

const FOLDER = join(ROOT, '.tmp/pictures')

/** Keeps a screenshot for a look after the run: no test knows what looks wrong. */
export function keepPicture(name: string, png: Uint8Array): void {
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(join(FOLDER, `${name.replace(/\W+/g, '-')}.png`), png)
}
