import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

/** The marker's path within an engine's directory. Earlier releases print it in their error. */
export const FORMAT_MARKER = join('unchecked', 'not-corrupt-data-format-2-needs-version-0.10')

const TEXT =
  'This backend has data format 2. This file stops releases before 0.10.0 from opening it.\n' +
  'To go back to such a release, run "etcdutl downgrade-format" of 0.10.0 or later.\n'

/**
 * Makes earlier releases fail on an engine that has segments. Their `etcdutl` ignores
 * `member/format`, and would report or export a backend without keys. But like their server, it
 * verifies every file in `unchecked` as a LevelDB table, which this file is not.
 */
export async function writeFormatMarker(engineDirectory: string): Promise<void> {
  const path = join(engineDirectory, FORMAT_MARKER)
  if (existsSync(path)) return
  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  await writeFile(path, TEXT, { mode: 0o600 })
}
