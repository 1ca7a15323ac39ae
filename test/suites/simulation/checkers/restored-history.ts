import type { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import type { Member } from '../../../../src/member/member.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import type { Model } from '../linearizability/model.js'
import type { SimulatedNode } from '../node.js'
import { describeKeyValue, plainKeyValue } from '../report/describe-response.js'
import { WORK_FROM, WORK_TO } from '../report/describe-store.js'
import type { World } from '../world/world.js'
import type { Checker } from './checker.js'

/** Revisions that are read after each restart. A run can have a hundred restarts. */
const SAMPLES_MAX = 40

/**
 * After a restart or a snapshot installation, revisions that are not compacted read as the model
 * says. Successive checks of a long history sample different revisions; `compareHistory` reads all
 * of them at the end of a run.
 */
export class RestoredHistory implements Checker {
  readonly #world: World
  readonly #model: Model
  /** The MVCC store that was last checked, by place. */
  readonly #checked: (MvccStore | undefined)[] = []
  #checkCount = 0

  constructor(world: World, model: Model) {
    this.#world = world
    this.#model = model
  }

  afterEvent({ member, place }: SimulatedNode): void {
    if (member === undefined || this.#checked[place] === member.store || !member.isServing) return
    const { store } = member
    this.#checked[place] = store
    const count = store.currentRevision - Math.max(0, store.compactedRevision)
    if (count <= 1) return
    const stride = Math.ceil(count / SAMPLES_MAX)
    this.#world.mark('history-read')
    const problem = compareHistory(member, this.#model, stride, this.#checkCount++ % stride)
    if (problem !== undefined) this.#world.fail('restored-history', `member ${place} ${problem}`)
  }
}

/**
 * Compares every `stride`th revision that is not compacted: the number of live keys, and the keys
 * that the revision changed. Returns what differs, or undefined.
 */
export function compareHistory(
  { store }: Pick<Member, 'store'>,
  model: Model,
  stride = 1,
  offset = 0,
): string | undefined {
  const oldest = Math.max(1, store.compactedRevision)
  const newest = Math.min(store.currentRevision, model.revision)
  for (let at = newest - offset; at >= oldest; at -= stride) {
    try {
      const problem = compareRevision(store, model, at)
      if (problem !== undefined) return `has at revision ${at} ${problem}`
    } catch (error) {
      return `cannot read revision ${at}: ${error}`
    }
  }
  return undefined
}

function compareRevision(store: MvccStore, model: Model, at: number): string | undefined {
  const all = store.range({ key: WORK_FROM, end: WORK_TO, revision: at, isCountOnly: true })
  const found = all.kind === 'range' ? all.count : all.code
  const wanted = model.countAt(at)
  if (found !== wanted) return `${found} keys, the model ${wanted}`
  for (const { key } of model.events.get(at) ?? []) {
    const read = store.range({ key, end: '', revision: at })
    if (read.kind !== 'range') return `${read.code} for ${key}`
    const stored = read.kvs.map((kv) => describeKeyValue(plainKeyValue(KeyValue.decode(kv)))).join()
    const expected = model.range(key, '', at).map(describeKeyValue).join()
    if (stored !== expected) return `[${stored}] for ${key}, the model [${expected}]`
  }
  return undefined
}
