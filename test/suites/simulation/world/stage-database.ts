import type { LogIndex } from '../../../../src/base/ids.js'
import type { KeyValueEngines } from '../../../../src/ports/key-value-engine.js'
import { BackendBuilder } from '../../../../src/store/backend/backend-builder.js'
import { databaseEntries } from '../../../../src/store/backend/database-entries.js'
import { stagedName } from '../../../../src/store/backend/engine-names.js'
import { buildEngine } from '../../../../src/store/backend/open-engine.js'
import { BoltFile } from '../../../../src/store/bolt/bolt-file.js'

/**
 * Stages a snapshot that arrives as etcd's database file, which is kept in memory. A leader sends that format to a
 * member that has no stream to it yet.
 */
export async function stageDatabase(
  engines: KeyValueEngines,
  snapshot: LogIndex,
  body: AsyncIterable<Uint8Array>,
): Promise<void> {
  const chunks: Uint8Array[] = []
  for await (const chunk of body) chunks.push(chunk)
  const bytes = Buffer.concat(chunks)
  const file = new BoltFile(
    (offset, length) => bytes.subarray(offset, offset + length),
    bytes.length,
  )
  await buildEngine(engines, stagedName(snapshot), async (engine) => {
    const builder = new BackendBuilder(engine)
    for (const entry of databaseEntries(file, snapshot)) builder.add(entry)
    await builder.finish()
  })
}
