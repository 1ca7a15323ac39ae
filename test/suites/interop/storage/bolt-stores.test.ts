// Goal: bbolt accepts every database file that we write. Method: Go's etcdutl checks the pages of
// random stores, and must report the same hash and size as ours. BOLT_STORES sets their number;
// `npm run release-check -- bbolt` uses 10,000.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { openDatabase } from '../../../../src/cmd/etcdutl/backend/open-backend.js'
import { statusOf } from '../../../../src/cmd/etcdutl/backend/status.js'
import { revisionBytes } from '../../../../src/cmd/etcdutl/backend/stored-rows.js'
import { writeDatabase } from '../../../../src/cmd/etcdutl/datadir/write-files.js'
import { encodeKeyValue } from '../../../../src/core/mvcc/stored-key-value.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { Prng } from '../../simulation/world/prng.js'
import { describeWith, placeOf } from '../support/requirements.js'

const STORES = Number(process.env.BOLT_STORES ?? 20)
/** The time allowed per store, even on a busy machine. */
const TIMEOUT_MS = 2000

/** Values that fit many to a page, one to a page, or need several. */
const LENGTHS = [0, 1, 60, 300, 1500, 4000, 4080, 4096, 9000]

function randomStore(seed: number) {
  const random = new Prng(seed)
  const value = () => Buffer.alloc(random.pick(LENGTHS) + random.below(8), random.below(256))
  const small = (count: number) =>
    Array.from({ length: count }, (_, at) => ({
      key: Buffer.from(`${String(at).padStart(6, '0')}${'k'.repeat(random.below(40))}`),
      value: value(),
    }))
  let revision = 1
  const keys = Array.from({ length: random.pick([0, 1, 3, 40, 300, 3000]) }, () => {
    revision += random.between(1, 3)
    const written = { key: Buffer.from(`k${revision % 100}`), value: value() }
    return { key: revisionBytes(revision), value: encodeKeyValue(written) }
  })
  const content = { alarm: [], key: keys, lease: small(random.below(80)), meta: small(4) }
  return Object.entries(content).map(([name, rows]) => ({ name, rows: () => rows }))
}

describeWith(['etcdutl-3.7'], 'bbolt files of random stores', () => {
  test(
    "pass bbolt's check, and have the same hash in both etcdutl programs",
    async () => {
      const base = fileURLToPath(new URL('../../../../.tmp/', import.meta.url))
      mkdirSync(base, { recursive: true })
      const directory = mkdtempSync(`${base}bolt-stores-`)
      try {
        const first = testSeed()
        for (let seed = first; seed < first + STORES; seed += 1) {
          const path = `${directory}/${seed}.db`
          await writeDatabase(path, randomStore(seed))
          const words = ['snapshot', 'status', path, '-w', 'json']
          const theirs = spawn(placeOf('etcdutl-3.7'), words)
          const said = Promise.all([text(theirs.stdout), text(theirs.stderr)])
          const store = await openDatabase(path)
          const { rows: _, ...status } = await statusOf(store)
          await store.close()
          await once(theirs, 'close')
          const [out, problem] = await said
          expect(problem, `seed ${seed}`).toBe('')
          expect(JSON.parse(out), `seed ${seed}`).toEqual(status)
          rmSync(path)
        }
      } finally {
        rmSync(directory, { recursive: true, force: true })
      }
    },
    10_000 + STORES * TIMEOUT_MS,
  )
})
