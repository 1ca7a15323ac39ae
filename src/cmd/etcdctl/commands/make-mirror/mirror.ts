import { prefixEnd } from '../../../../base/bytes/byte-string.js'
import { bytesFromLatin1 } from '../../../../base/bytes/latin1.js'
import { revision } from '../../../../base/ids.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import type { EtcdClient } from '../../../../client/client.js'
import { bareReason, ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { BulkWriter } from '../../../../key-restore/bulk-writer.js'
import {
  type Entry,
  type KeyRange,
  type KeyStore,
  NO_LEASE,
  type Page,
  type Write,
} from '../../../../key-restore/key-store.js'
import { isLockKey } from '../../../../key-restore/lock-key.js'
import { pairsOf } from '../../../../key-restore/pairs.js'
import { scan } from '../../../../key-restore/scan.js'
import { clientStore, entryOf, wireRange } from '../../session/grpc-store.js'
import { outlastingOutages } from './outlasting-outages.js'

const COMPACTED = 'etcdserver: mvcc: required revision has been compacted'
const WATCH_ENDED = 'mirroring stopped: the watch on the source was canceled'

interface MirrorOptions {
  readonly from: EtcdClient
  readonly to: EtcdClient
  /** The source prefix, and the prefix that replaces it in the destination, as latin1 strings. */
  readonly prefixes: { readonly from: string; readonly to: string }
  /** Maximum operations per transaction; 0 = no limit. A revision within it stays atomic. */
  readonly txnOpsMax: number
  /** Whether the first copy deletes the destination's keys that the source lacks. */
  readonly prunes: boolean
}

const rangeOf = (prefix: string): KeyRange => ({ key: prefix || '\0', end: prefixEnd(prefix) })

const putOf = ({ key, value }: Entry): Write => ({ key, wanted: { value, lease: NO_LEASE } })

/**
 * Copies all keys to another cluster, then follows their changes. Leases are not copied, and
 * therefore neither are lock keys, which would block their lock forever.
 */
export class Mirror {
  readonly #options: MirrorOptions
  readonly #destination: KeyStore<Write>
  readonly #writer: BulkWriter<Write>
  /** The source's first revision that the destination may lack; 0 until the first copy ends. */
  nextRevision = 0

  constructor(options: MirrorOptions) {
    this.#options = options
    this.#destination = clientStore(outlastingOutages(options.to), { attemptsMax: 1 })
    const countMax = options.txnOpsMax || Number.POSITIVE_INFINITY
    this.#writer = new BulkWriter({ ...this.#destination, concurrency: 1 }, { countMax })
  }

  /** Number of keys and changes copied so far. */
  get total(): number {
    return this.#writer.written
  }

  /** Runs until it fails. If `since` is above 1, copies only the changes from that revision on. */
  async run(since: number, onCopied: () => void): Promise<void> {
    if (this.#options.prunes) await this.#rejectPruningTheSource()
    this.nextRevision = since > 1 ? since : (await this.#copyAll()) + 1
    if (since <= 1) onCopied()
    await this.#follow()
  }

  async #rejectPruningTheSource(): Promise<void> {
    const { from, to, prefixes } = this.#options
    if (prefixes.from === prefixes.to || !prefixes.from.startsWith(prefixes.to)) return
    const request = { key: bytesFromLatin1(prefixes.from), countOnly: true }
    const [source, destination] = await Promise.all(
      [from, to].map((client) => outlastingOutages(client).call(METHODS.range, request)),
    )
    if (source?.header?.clusterId !== destination?.header?.clusterId) return
    throw badArguments(
      '--prune would delete the source: both sides have the same cluster ID, and the destination ' +
        'prefix includes --prefix. Choose another --dest-prefix',
    )
  }

  /** Copies all keys and returns the revision at which they were read. */
  async #copyAll(): Promise<number> {
    const { from, prefixes, prunes } = this.#options
    const source = clientStore(outlastingOutages(from), { attemptsMax: 1 })
    const renamed = (entry: Entry): Entry => this.#renamed(entry)
    let at = 0
    async function* copies(): AsyncGenerator<Page, void, void> {
      for await (const page of scan(source, rangeOf(prefixes.from))) {
        at = page.revision
        yield { ...page, entries: page.entries.filter((one) => !isLockKey(one)).map(renamed) }
      }
    }
    const existing = prunes ? scan(this.#destination, rangeOf(prefixes.to)) : undefined
    await this.#writer.write(writesOf(copies(), existing))
    return at
  }

  async #follow(): Promise<void> {
    const { from, prefixes, txnOpsMax } = this.#options
    const range = wireRange(rangeOf(prefixes.from))
    // Without progress notifications, a compaction would overtake the position of a quiet prefix.
    const request = { ...range, startRevision: revision(this.nextRevision), progressNotify: true }
    // The watch needs no leader, so that a member without a quorum still delivers its last changes.
    for await (const response of from.watch(request)) {
      if (response.compactRevision !== 0 && response.cancelReason === '') {
        throw new ClientError({ status: 11, message: COMPACTED })
      }
      if (response.canceled)
        throw new CommandFailure(bareReason(response.cancelReason) || WATCH_ENDED)
      const { events, header } = response
      if (events.length === 0) this.#reach(header?.revision ?? 0)
      const writes: Write[] = []
      for (const [at, { type, kv }] of events.entries()) {
        if (kv === undefined) continue
        const entry = entryOf(kv)
        const copy = this.#renamed(entry)
        if (type !== 'PUT') writes.push({ key: copy.key, wanted: undefined })
        else if (!isLockKey(entry)) writes.push(putOf(copy))
        const isLast = events[at + 1]?.kv?.modRevision !== kv.modRevision
        if (isLast || writes.length === txnOpsMax) await this.#writer.writeAtOnce(writes.splice(0))
        if (isLast) this.#reach(kv.modRevision)
      }
    }
    throw new CommandFailure(WATCH_ENDED)
  }

  #reach(mirrored: number): void {
    this.nextRevision = Math.max(this.nextRevision, mirrored + 1)
  }

  #renamed(entry: Entry): Entry {
    const { from, to } = this.#options.prefixes
    return { ...entry, key: to + entry.key.slice(from.length) }
  }
}

/**
 * Puts all copies or, given the destination's keys, writes only the difference. A leased key there
 * is never deleted: it belongs to a running client of the destination, not to a mirror.
 */
async function* writesOf(
  copies: AsyncIterable<Page>,
  existing: AsyncIterable<Page> | undefined,
): AsyncGenerator<readonly Write[], void, void> {
  if (existing === undefined) {
    for await (const { entries } of copies) yield entries.map(putOf)
    return
  }
  for await (const { pairs } of pairsOf(copies, existing)) {
    yield pairs.flatMap(({ key, old: copy, current }) => {
      const isUnleased = current?.lease === NO_LEASE
      if (copy === undefined) return isUnleased ? { key, wanted: undefined } : []
      return isUnleased && current.value === copy.value ? [] : putOf(copy)
    })
  }
}
