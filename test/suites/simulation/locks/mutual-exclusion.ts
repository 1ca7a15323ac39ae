import type { CommitHistory } from '../checkers/commit-history.js'
import type { World } from '../world/world.js'

/** A client's request to delete a key: Unlock, Resign or DeleteRange. */
export interface Release {
  readonly key: string
  /** The create revision that the key must have; undefined = any. */
  readonly created: number | undefined
  readonly calledUs: number
  /** The revision of the response; undefined while the outcome is unknown. */
  revision: number | undefined
}

/**
 * A lock has one holder: a call succeeds only once no older key is left, and the key that made its
 * caller the holder is deleted only by a client's request or by the end of its lease.
 */
export class MutualExclusion {
  readonly #world: World
  readonly #commits: CommitHistory
  /** The create revisions of the keys that made a caller the holder. */
  readonly #held = new Set<number>()
  readonly #releases = new Map<string, Release[]>()

  constructor(world: World, commits: CommitHistory) {
    this.#world = world
    this.#commits = commits
  }

  /** The number of keys that have held a lock. */
  get cycleCount(): number {
    return this.#held.size
  }

  /** A member reports that `key`, as it was at `revision`, holds its lock. */
  onAcquired(key: string, revision: number): void {
    const { model } = this.#commits
    const [own] = model.range(key, '', revision)
    if (own === undefined) {
      this.#fail(`${key} holds its lock, but does not exist at revision ${revision}`)
      return
    }
    this.#held.add(own.create)
    const name = key.slice(0, key.lastIndexOf('/'))
    const queue = model.range(`${name}/`, `${name}0`, model.revision)
    const older = queue.find(({ create }) => create < own.create)
    if (older !== undefined) this.#fail(`${key} holds its lock while ${older.key} is ahead of it`)
  }

  /** Records a request before it is sent. The caller adds the revision of its response. */
  onRelease(key: string, created?: number): Release {
    const release = { key, created, calledUs: this.#world.nowUs, revision: undefined }
    this.#releases.set(key, [...(this.#releases.get(key) ?? []), release])
    return release
  }

  /** Checks every deletion of the run. A request explains at most one. */
  checkDeletions(): void {
    const { model } = this.#commits
    for (const [revision, events] of model.events) {
      if (model.mutations.get(revision)?.operation === 'leaseRevoke') continue
      for (const { kind, key, previous } of events) {
        if (kind !== 'DELETE' || previous === undefined || !this.#held.has(previous.create))
          continue
        const release = this.#releaseOf(key, previous.create, revision)
        if (release !== undefined) release.revision = revision
        else this.#fail(`revision ${revision} deleted ${key}, whose holder had not released it`)
      }
    }
  }

  #releaseOf(key: string, created: number, revision: number): Release | undefined {
    const deletedUs = this.#commits.madeUs.get(revision) ?? 0
    const earlier = (this.#releases.get(key) ?? []).filter(
      (release) => release.calledUs <= deletedUs && (release.created ?? created) === created,
    )
    const unknown = earlier.filter((release) => release.revision === undefined)
    return (
      earlier.find((release) => release.revision === revision) ??
      unknown.find((release) => release.created !== undefined) ??
      unknown[0]
    )
  }

  #fail(message: string): void {
    this.#world.fail('mutual-exclusion', message)
  }
}
