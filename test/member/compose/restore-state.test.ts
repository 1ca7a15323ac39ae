// Goal: stored content is untrusted: an invalid row in any bucket fails the start with advice, not
// with an invariant violation. Method: add one invalid row to an intact backend in each case.
import { expect, test } from 'vitest'
import { clusterId, leaseId, ZERO_INDEX } from '../../../src/base/ids.js'
import { parseLeaseRow } from '../../../src/core/lease/lease-row.js'
import { parseVersion } from '../../../src/core/membership/cluster-version.js'
import { encodeRowKey } from '../../../src/core/mvcc/row-key.js'
import { openLive } from '../../../src/member/compose/engine-lifecycle.js'
import { restoreState } from '../../../src/member/compose/restore-state.js'
import type { ReplicatedState } from '../../../src/member/replicated-state.js'
import type { EngineEntry } from '../../../src/ports/key-value-engine.js'
import { type Bucket, engineKey } from '../../../src/store/backend/buckets.js'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import { type Operation, openEntry, sealEncoded } from '../../../src/wire/raft-envelope.js'
import { RequestHeader } from '../../../src/wire/raft-request.js'
import { LeaseCheckpointRequest, LeaseGrantRequest } from '../../../src/wire/rpc.js'
import { settingsWith } from '../../config/every-flag/from-flags.js'
import { bytes, closed, defer, openFixture, put } from '../../store/backend/store-fixture.js'
import { completed, openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'

/** A length that exceeds the data. */
const CUT_OFF = Uint8Array.of(10, 200)
const SUB_TOO_LARGE = 2 ** 40

const restored = async (
  engines: SimulatedEngines,
  flags: readonly string[] = [],
): Promise<ReplicatedState> =>
  restoreState({
    engine: await openLive(engines, ZERO_INDEX),
    clusterId: clusterId(1n),
    v2State: undefined,
    settings: settingsWith(...flags),
    hashSeed: { low: 1, high: 2 },
    defer,
    onBackendFailure: (failure) => {
      throw failure
    },
  })

const storeWith = async (
  bucket: Bucket,
  key: Uint8Array,
  value: Uint8Array,
  others: Readonly<Record<string, string>> = {},
): Promise<SimulatedEngines> => {
  const engines = new SimulatedEngines(defer)
  const { store, backend } = await openFixture({ engines })
  // A row stored in the engine itself means data format 1, which has no segments.
  if (bucket !== 'key') put(store, 'a', '1')
  await closed(backend)
  const engine = await openNamed(engines, LIVE)
  const batch = engine.batch()
  batch.put(engineKey(bucket, key), value)
  for (const [name, text] of Object.entries(others))
    batch.put(engineKey(bucket, bytes(name)), bytes(text))
  await completed((done) => batch.write({ sync: true }, done))
  await completed((done) => engine.close(done))
  return engines
}

test('the backend of a cluster with a later version is rejected', async () => {
  const start = restored(await storeWith('cluster', bytes('clusterVersion'), bytes('3.99.0')))
  await expect(start).rejects.toThrow(
    /^invalid downgrade; server .* lower than 3\.99\); start 3\.99/,
  )
})

test.each<readonly [what: string, bucket: Bucket, key: Uint8Array, value: Uint8Array]>([
  ['a row', 'key', encodeRowKey(9, 0, false), CUT_OFF],
  ['a row', 'key', encodeRowKey(9, SUB_TOO_LARGE, false), bytes('')],
  ['a row', 'key', bytes('short'), bytes('')],
  ['a lease', 'lease', bytes('12345678'), CUT_OFF],
  ['how far compactions got', 'meta', bytes('finishedCompactRev'), bytes('1')],
  ['an alarm', 'alarm', CUT_OFF, bytes('')],
  ['a user or role', 'authUsers', bytes('root'), CUT_OFF],
])('an unreadable %s in bucket %s fails the start', async (what, bucket, key, value) => {
  const start = restored(await storeWith(bucket, key, value))
  await expect(start).rejects.toThrow(`store: ${what} cannot be read: `)
  await expect(start).rejects.toThrow('; replace this member (')
})

test('a backend with rows in both data formats is rejected, not migrated without its segments', async () => {
  const engines = new SimulatedEngines(defer)
  const { store, backend, engine } = await openFixture({ engines })
  put(store, 'a', '1')
  const batch = engine.batch()
  batch.put(engineKey('key', encodeRowKey(2, 0, false)), bytes(''))
  await completed((done) => batch.write({ sync: true }, done))
  await closed(backend)
  await expect(restored(engines)).rejects.toThrow('a release before 0.10.0 has written')
})

test.each([
  ['3.5.0', undefined],
  ['3.7.0', '3.7.0'],
])('a backend of cluster version %s gets the matching storage version', async (cluster, expected) => {
  const engines = await storeWith('cluster', bytes('clusterVersion'), bytes(cluster))
  const { backend } = await restored(engines)
  const stored = backend.rows.getMeta('storageVersion')
  expect(stored && new TextDecoder().decode(stored)).toBe(expected)
})

const TO_34 = '{"target-version":"3.4.0","enabled":true}'
const CANCELLED = '{"target-version":"","enabled":false}'

test.each([
  [{ clusterVersion: '3.4.0' }, true, [TO_34, undefined]],
  [{ clusterVersion: '3.5.0' }, false, [undefined, TO_34]],
  [{ clusterVersion: '3.4.0', downgrade: CANCELLED }, false, [CANCELLED, TO_34]],
])('with the rows %j, a hidden downgrade to 3.4 resumes: %s', async (rows, isEnabled, expected) => {
  const engines = await storeWith('cluster', bytes('downgrade34'), bytes(TO_34), rows)
  const { backend, membership } = await restored(engines)
  expect(membership.downgrade.isEnabled).toBe(isEnabled)
  const stored = ['downgrade', 'downgrade34'].map((key) => backend.get('cluster', bytes(key)))
  expect(stored.map((value) => value && new TextDecoder().decode(value))).toEqual(expected)
})

// As in etcd; up to 3.5 this requires a flag.
test.each([
  ['3.5.0', [], 0],
  [
    '3.5.0',
    ['--experimental-enable-lease-checkpoint', '--experimental-enable-lease-checkpoint-persist'],
    700,
  ],
  ['3.6.0', [], 700],
])('in a cluster of %s with %j a checkpoint leaves %d s in the store', async (cluster, flags, expected) => {
  const engines = await storeWith('cluster', bytes('clusterVersion'), bytes('3.4.0'))
  const { backend, lessor, machine, membership } = await restored(engines, flags)
  const version = parseVersion(cluster)
  if (version !== undefined) membership.setVersion(version, {})
  const ID = leaseId(7n)
  const apply = (operation: Operation, encoded: Uint8Array): void => {
    const opened = openEntry(sealEncoded(operation, encoded, RequestHeader.create({})))
    if (opened.kind === 'v3') machine.apply(opened, 0)
  }
  apply('leaseGrant', LeaseGrantRequest.encode({ ID, TTL: 1000 }))
  const checkpoints = [{ ID, remaining_TTL: 700 }]
  apply('leaseCheckpoint', LeaseCheckpointRequest.encode({ checkpoints }))
  expect(lessor.has(ID)).toBe(true)
  const [row] = await new Promise<readonly EngineEntry[]>((done) => {
    backend.readBucket('lease', done)
  })
  expect(parseLeaseRow(row?.value ?? bytes('')).RemainingTTL).toBe(expected)
})

test('a backend with only an unknown meta key is restored', async () => {
  const engines = await storeWith('meta', bytes('unknown'), bytes(''))
  await expect(restored(engines)).resolves.toBeDefined()
})
