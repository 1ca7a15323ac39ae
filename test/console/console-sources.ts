import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const DIRECTORY = join(import.meta.dirname, '../../console')

/** The text of each source file of the console, by its path below `console/`. */
export function consoleSources(): ReadonlyMap<string, string> {
  const files = readdirSync(DIRECTORY, { recursive: true, encoding: 'utf8' })
  return new Map(
    files
      .filter((file) => file.endsWith('.ts'))
      .map((file) => [file.replaceAll('\\', '/'), readFileSync(join(DIRECTORY, file), 'utf8')]),
  )
}
