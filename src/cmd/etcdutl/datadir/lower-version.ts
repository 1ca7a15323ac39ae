import { CLUSTER_VERSION_PATH, memberAttributesPath } from '../../../base/v2/paths.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { encodeAttributes } from '../../../core/membership/cluster-member.js'
import {
  compareVersions,
  formatVersion,
  parseVersion,
  type Version,
} from '../../../core/membership/cluster-version.js'
import { clusterRequestOf } from '../../../core/v2store/apply-request.js'
import { type EntryRequest, openEntry, seal } from '../../../wire/raft-envelope.js'
import { ClusterVersionSetRequest, RequestHeader } from '../../../wire/raft-request.js'
import type { Entry, Snapshot } from '../../../wire/raftpb.js'
import { V2Request } from '../../../wire/v2-request.js'

/**
 * The last version that cannot read cluster-level v3 requests, such as a cluster version update.
 * For that version, they are converted to v2 requests.
 */
const LAST_WITHOUT_V3_ENTRIES: Version = { major: 3, minor: 4, patch: 0, preRelease: '' }

/**
 * Matches the version in a snapshot's v2 store. User values cannot match: their quotes are escaped.
 */
const STORED_VERSION = /("Path":"\/0\/version",[^{}]*?"Value":")([^"]*)"/

const put = (path: string, value: string): Uint8Array =>
  V2Request.encode(V2Request.create({ Method: 'PUT', Path: path, Val: value }))

/**
 * Lowers the cluster version in WAL entries and snapshots, because etcd does not start if it is
 * higher than its own. The first leader raises it again once all members support more. An entry
 * that changes the v2 store is replaced by one that also does, because v2 indexes count changes.
 */
export class LoweredLog {
  readonly #version: Version
  readonly #text: string

  constructor(version: Version) {
    this.#version = version
    this.#text = formatVersion(version)
  }

  snapshot(snapshot: Snapshot): Snapshot {
    const text = Buffer.from(snapshot.data).toString()
    const lowered = text.replace(STORED_VERSION, (all, before: string, version: string) =>
      this.#isLater(version) ? `${before}${this.#text}"` : all,
    )
    return lowered === text ? snapshot : { ...snapshot, data: new TextEncoder().encode(lowered) }
  }

  /** Throws if the entry has no equivalent in that version. */
  entry(entry: Entry): Entry {
    if (entry.type !== 'EntryNormal' || entry.data.length === 0) return entry
    const data = this.#contentFor(openEntry(entry.data))
    return data === undefined ? entry : { ...entry, data }
  }

  #isLater(text: string): boolean {
    const version = parseVersion(text)
    return version !== undefined && compareVersions(version, this.#version) > 0
  }

  /** The replacement data for an entry; undefined to keep it. */
  #contentFor(opened: EntryRequest): Uint8Array | undefined {
    if (opened.kind === 'v2') {
      const asked = clusterRequestOf(opened.request)
      const isRaise = asked?.kind === 'cluster-version' && this.#isLater(asked.version)
      return isRaise ? put(CLUSTER_VERSION_PATH, this.#text) : undefined
    }
    if (opened.kind !== 'v3') return undefined
    const takesV3 = compareVersions(this.#version, LAST_WITHOUT_V3_ENTRIES) > 0
    switch (opened.operation) {
      case 'clusterVersionSet': {
        if (!takesV3) return put(CLUSTER_VERSION_PATH, this.#text)
        if (!this.#isLater(opened.request.ver)) return undefined
        const header = opened.header ?? RequestHeader.create({ ID: opened.id })
        return seal('clusterVersionSet', ClusterVersionSetRequest, { ver: this.#text }, header)
      }
      case 'clusterMemberAttrSet': {
        if (takesV3) return undefined
        const { memberID, memberAttributes } = opened.request
        const { name = '', clientUrls = [] } = memberAttributes ?? {}
        return put(memberAttributesPath(memberID), encodeAttributes({ name, clientUrls }))
      }
      case 'downgradeInfoSet':
        // etcd does not start during a downgrade to a version other than its own.
        return takesV3 && !this.#isLater(opened.request.ver) ? undefined : new Uint8Array(0)
      case 'authStatus':
        return takesV3 ? undefined : new Uint8Array(0)
      case 'authUserAdd':
      case 'authUserChangePassword':
        if (takesV3 || opened.request.hashedPassword === '') return undefined
        throw new CommandFailure(
          'the WAL has a password change that the backend has not applied, and etcd 3.4 would ' +
            'set an empty password: if no member runs etcd yet, start all members again, stop ' +
            'them gracefully once they are healthy, and repeat every export; if the quorum is ' +
            'lost for good, do that with this member alone and --force-new-cluster; otherwise ' +
            'replace this member with an empty one',
        )
      default:
        return undefined
    }
  }
}
