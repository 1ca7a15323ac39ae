/** The part of a restored member that the checks and the defragmentation at startup need. */

import { hiddenKeyHint } from '../../base/v2/hidden-keys.js'
import type { ServerConfig } from '../../config/server-config.js'
import { applyV2Request } from '../../core/v2store/apply-request.js'
import type { V2Store } from '../../core/v2store/store.js'
import type { Member } from '../../member/member.js'
import type { Log } from '../../ports/log.js'
import { openEntry } from '../../wire/raft-envelope.js'
import type { Entry } from '../../wire/raftpb.js'
import { BootstrapError } from '../lifecycle/bootstrap-error.js'

interface PreparedMember extends Pick<Member, 'defragment'> {
  readonly backend: Pick<Member['backend'], 'sizeBytes' | 'inUseBytes'>
  readonly state: { readonly v2: Pick<Member['state']['v2'], 'firstUserNode'> }
}

type PrepareConfig = Pick<ServerConfig, 'v2Deprecation' | 'bootstrapDefragmentationBytes'>

/**
 * Throws a BootstrapError if the member has v2 keys although the v2 API is deprecated, so that they
 * are not dropped silently. Call it after the Raft log is applied, which creates those keys. As in
 * etcd, the message says where they were found: without a snapshot, that can only be the WAL.
 */
export function checkV2Content(
  member: Pick<PreparedMember, 'state'>,
  config: PrepareConfig,
  log: Pick<Log, 'info' | 'warn'>,
  hasSnapshot: boolean,
): void {
  const stage = config.v2Deprecation
  const node = member.state.v2.firstUserNode
  if (stage === 'not-yet' || node === undefined) return
  if (stage === 'write-only-skip-check') {
    log.warn(
      'WARNING: --v2-deprecation=write-only-skip-check is enabled; v2 content detected, but ' +
        'validation check is being bypassed',
    )
    return
  }
  const found = hasSnapshot ? 'custom content in v2store' : 'v2 WAL'
  throw new BootstrapError(
    `detected disallowed ${found} for stage --v2-deprecation=${stage}${hiddenKeyHint(node)}`,
  )
}

/**
 * The same check before the Raft log is applied, for a start that treats the whole log as
 * committed. In the stages that reject v2 content, it copies the v2 store and decodes every entry.
 */
export function checkV2ContentBeforeApply(
  member: { readonly state: { readonly v2: V2Store }; readonly entries: readonly Entry[] },
  config: PrepareConfig,
  log: Pick<Log, 'info' | 'warn'>,
  hasSnapshot: boolean,
): void {
  const stage = config.v2Deprecation
  if (stage === 'not-yet' || stage === 'write-only-skip-check') return
  const v2 = member.state.v2.clone()
  for (const { type, data } of member.entries) {
    const opened = type === 'EntryNormal' ? openEntry(data) : undefined
    // Keys expire through log entries. The time only affects the TTL in responses.
    if (opened?.kind === 'v2') applyV2Request(v2, opened.request, 0)
  }
  checkV2Content({ state: { v2 } }, config, log, hasSnapshot)
}

/** Defragments the backend if that frees at least the configured number of bytes. */
export async function maybeDefragment(
  member: PreparedMember,
  config: PrepareConfig,
  log: Pick<Log, 'info' | 'warn'>,
): Promise<void> {
  const thresholdBytes = config.bootstrapDefragmentationBytes
  if (thresholdBytes === 0) return
  const { sizeBytes, inUseBytes } = member.backend
  if (sizeBytes - inUseBytes < thresholdBytes) {
    log.info('Skipping defragmentation', {
      'current-db-size-bytes': sizeBytes,
      'current-db-size-in-use-bytes': inUseBytes,
      'bootstrap-defrag-threshold-bytes': thresholdBytes,
    })
    return
  }
  await new Promise<void>((resolve, reject) => {
    member.defragment((failure) => (failure === undefined ? resolve() : reject(failure)))
  })
}
