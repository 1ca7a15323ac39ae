import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LevelEngines } from '../../../../src/platform/leveldb/level-engines.js'
import { BackendBuilder } from '../../../../src/store/backend/backend-builder.js'
import { BackendView, flattened } from '../../../../src/store/backend/backend-view.js'
import { BUCKETS, engineKey } from '../../../../src/store/backend/buckets.js'
import { INSTALLING } from '../../../../src/store/backend/engine-names.js'
import { buildEngine, openEngine } from '../../../../src/store/backend/open-engine.js'
import type { MemberProcess } from './member-process.js'

/**
 * Replaces a value in a stopped member's backend with another of the same length and valid
 * checksums, like undetected corruption from a disk or a bug.
 */
export async function damageStore(
  member: MemberProcess,
  change: Readonly<{ from: string; to: string }>,
): Promise<void> {
  const { from, to } = change
  if (from.length !== to.length) throw new Error('the value must keep its length')
  const changed = (bytes: Uint8Array): Buffer =>
    Buffer.from(Buffer.from(bytes).toString('latin1').replaceAll(from, to), 'latin1')
  if (member.options.kind !== 'ours') {
    const file = join(member.dataDir, 'member/snap/db')
    const before = readFileSync(file)
    if (!before.includes(from)) throw new Error(`${member.name} has no ${from}`)
    writeFileSync(file, changed(before))
    return
  }
  const engines = new LevelEngines(join(member.dataDir, 'member'))
  const view = await BackendView.open((await openEngine(engines)).engine)
  try {
    // The next start installs this copy, whose checksums are valid.
    await buildEngine(engines, INSTALLING, async (engine) => {
      const builder = new BackendBuilder(engine)
      let count = 0
      for (const bucket of BUCKETS) {
        for await (const { key, value } of flattened(view.entries(bucket))) {
          if (Buffer.from(value).includes(from)) count++
          builder.add({ key: engineKey(bucket, key), value: changed(value) })
        }
      }
      if (count === 0) throw new Error(`${member.name} has no ${from}`)
      await builder.finish()
    })
  } finally {
    view.close()
    await engines.close()
  }
}
