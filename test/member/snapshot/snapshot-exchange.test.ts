// Goal: a snapshot whose transfer fails is requested again, and one that cannot be installed stops
// the member. Method: an exchange with scripted failures of its disk, backend and state machine.

import { expect, test } from 'vitest'
import { logIndex, memberId } from '../../../src/base/ids.js'
import { createMessage } from '../../../src/core/raft/message.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import {
  SnapshotExchange,
  type SnapshotExchangeOptions,
} from '../../../src/member/snapshot/snapshot-exchange.js'
import type { CapturedSnapshot } from '../../../src/member/snapshot/snapshotter.js'
import { Snapshot } from '../../../src/wire/raftpb.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { systemError } from '../../support/system-errors.js'
import { optionsWith } from '../options-with.js'

type Failing = 'read' | 'save' | 'replace'

function exchangeThat({ fails, storeIndex = 5 }: { fails?: Failing; storeIndex?: number }) {
  const story: string[] = []
  const log = new MemoryLog()
  const error = (at: Failing): Error | undefined => (fails === at ? systemError('EIO') : undefined)
  const body = { next: () => undefined, close: () => story.push('let go') }
  const snapshotAt = (index: number) =>
    Snapshot.create({ metadata: { index: logIndex(index) } as never })
  const snapshots = {
    savedIndex: logIndex(0),
    suspend: (done: () => void) => done(),
    resume: (index: number) => {
      snapshots.savedIndex = logIndex(index)
    },
    capture: (index: number): CapturedSnapshot => ({
      v2: new V2Store().freeze(),
      metadata: snapshotAt(index).metadata,
      encode: (done) => done(undefined, snapshotAt(index)),
    }),
    catchingUp: { add: (id: bigint, index: number) => story.push(`${id} needs from ${index}`) },
  }
  const state = {
    v2: { holdsOnlyClusterData: false },
    backend: {
      consistentIndex: storeIndex,
      whole: {
        openSnapshot: (done: (...given: unknown[]) => void, freeze: () => void, form: string) => {
          freeze()
          story.push(`as ${form}`)
          done(error('read'), fails === 'read' ? undefined : { index: logIndex(5), body })
        },
      },
    },
  }
  const logWriter = {
    isClosed: false,
    write: (_write: unknown, done: () => void) => {
      story.push('log written')
      done()
    },
  }
  const options = optionsWith<SnapshotExchangeOptions>({
    log,
    snapshots: snapshots as never,
    logWriter,
    loop: { appliedIndex: logIndex(5) },
    node: { reportSnapshotIndex: (id, index) => story.push(`${id} gets ${index}`) },
    times: { begin: (work) => () => story.push(`timed ${work}`) },
    inbox: { snapshotSent: (id, outcome) => story.push(`${id}: ${outcome}`) },
    network: {
      ignoresBackendRequests: () => false,
      refusesConnections: () => false,
      roundTripMs: () => undefined,
      v2SupportOf: (id) => (id === 4n ? 'unknown' : 'present'),
      isOfThisProgram: (id) => id === 2n,
      sendSnapshot: (message, sent) => {
        story.push(`sent ${message.snapshot?.metadata.index}`)
        sent.close()
        sent.close()
      },
    },
    wal: { saveSnapshot: (_snapshot, done) => done(error('save') as never) },
    installState: (_snapshot, done) =>
      done(error('replace'), fails === 'replace' ? undefined : ({} as never)),
    onFatal: (message) => story.push(`fatal: ${message}`),
    onReplaced: () => story.push('replaced'),
    current: { state: state as never },
  })
  const exchange = new SnapshotExchange(options)
  const send = (to: bigint): void =>
    exchange.send(createMessage({ type: 'MsgSnap', to: memberId(to) }))
  const install = (): void => exchange.install(snapshotAt(9), {} as never, () => story.push('done'))
  return { exchange, install, log, logWriter, send, snapshots, story }
}

test('a snapshot is sent in the format that its receiver accepts', () => {
  const { send, story } = exchangeThat({})
  send(2n)
  const rest = ['sent 5', 'let go', 'timed store-snapshot', 'let go']
  expect(story).toEqual(['2 gets 5', '2 needs from 5', 'as segments', ...rest])
  story.length = 0
  send(3n)
  expect(story).toEqual(['3 gets 5', '3 needs from 5', 'as etcd', ...rest])
})

test('a snapshot that cannot be sent is reported to Raft', () => {
  const broken = exchangeThat({ fails: 'read' })
  broken.send(2n)
  expect(broken.story.at(-1)).toBe('2: failure')
  expect(broken.log.lines).toEqual([
    { message: 'failed to open a database snapshot', fields: { error: 'EIO: i/o error, write' } },
  ])
  // After a restart the backend may be ahead of the replayed entries.
  const ahead = exchangeThat({ storeIndex: 6 })
  ahead.send(2n)
  expect(ahead.story).toEqual(['as segments', 'let go', '2: failure'])
})

test('v2 keys are not sent to a peer that may be etcd 3.6', () => {
  const { send, story } = exchangeThat({})
  send(4n)
  expect(story).toEqual(['as etcd', 'let go', '4: failure'])
})

test('a received snapshot is durable before it replaces the state', () => {
  const { exchange, install, log, snapshots, story } = exchangeThat({})
  install()
  expect(story).toEqual(['log written', 'replaced', 'done'])
  expect([exchange.isReplacing, snapshots.savedIndex]).toEqual([false, 9])
  expect(log.lines.map(({ message }) => message)).toEqual([
    ...['applying snapshot', 'applySnapshot: opened snapshot backend'],
    ...['applied incoming Raft snapshot', 'applied snapshot'],
  ])
})

test.each([
  ['save', 'failed to save Raft snapshot'],
  ['replace', 'failed to apply the snapshot'],
] as const)('failing to %s a snapshot is fatal, except during shutdown', (fails, message) => {
  const { exchange, install, logWriter, story } = exchangeThat({ fails })
  install()
  expect([story.at(-1), exchange.isReplacing]).toEqual([`fatal: ${message}`, true])
  story.length = 0
  logWriter.isClosed = true
  install()
  expect(story.filter((line) => line.startsWith('fatal'))).toEqual([])
})
