/** Where membership changes are persisted: the v2 tree and the backend. Types only. */

/** The buckets of the backend that hold the membership. */
export type MembershipBucket = 'members' | 'members_removed' | 'cluster'

/** Receives row changes. Keys are ASCII. Bucket `meta` gets only the storage version. */
export interface MembershipRows {
  put(bucket: MembershipBucket | 'meta', key: string, value: Uint8Array): void
  delete(bucket: MembershipBucket | 'meta', key: string): void
}

/** Returns the rows of a bucket, in any order. */
export interface MembershipRowSource {
  rows(bucket: MembershipBucket): Iterable<readonly [key: string, value: Uint8Array]>
}

export interface TreeNodeView {
  readonly key: string
  readonly value?: string | undefined
  readonly modifiedIndex?: number | undefined
  readonly nodes?: readonly TreeNodeView[] | undefined
}

type TreeResult =
  | { readonly kind: 'event'; readonly event: { readonly node: TreeNodeView } }
  | { readonly kind: 'error'; readonly error: { readonly code: number } }

interface TreeOptions {
  readonly path: string
  /** Used for TTLs only, which the cluster's nodes do not have. */
  readonly nowMs: number
}

/**
 * The part of the v2 store that membership needs. Declared here because sibling layers may not
 * import each other.
 */
export interface MembershipTree {
  get(
    options: TreeOptions & { readonly isRecursive: boolean; readonly isSorted: boolean },
  ): TreeResult
  create(
    options: TreeOptions & {
      readonly value: string
      readonly isDirectory: boolean
      readonly isUnique: boolean
    },
  ): TreeResult
  set(options: TreeOptions & { readonly value: string; readonly isDirectory: boolean }): TreeResult
  update(options: TreeOptions & { readonly value: string }): TreeResult
  delete(
    options: TreeOptions & { readonly isDirectory: boolean; readonly isRecursive: boolean },
  ): TreeResult
}

/**
 * Where a change is written in addition to memory. `rows` is absent while replaying entries that
 * the backend already has (index at or below its consistent index).
 */
export interface MembershipSinks {
  readonly tree?: MembershipTree | undefined
  readonly rows?: MembershipRows | undefined
}
