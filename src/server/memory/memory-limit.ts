import { totalmem } from 'node:os'
import { containerLimitBytes } from '../../platform/process/cgroup-limit.js'
import { oldGenerationBytesMax } from '../../runtime/old-generation.js'

const MEBIBYTE = 1024 ** 2
/** From this memory limit upward, the default cache sizes apply. */
export const ENOUGH_BYTES = 1024 * MEBIBYTE
/** The anonymous memory of a member without data or clients. */
export const IDLE_PROCESS_BYTES = 48 * MEBIBYTE
/**
 * The fraction of the memory beyond `IDLE_PROCESS_BYTES` that the member may hold on behalf of its
 * clients.
 */
const BUDGET_SHARE = 1 / 3
/**
 * The largest memory budget as a fraction of V8's heap limit. Watches and streams live on the heap,
 * whose limit can be far below the machine's memory.
 */
const BUDGET_HEAP_SHARE = 3 / 4
const BUDGET_BYTES_MIN = 16 * MEBIBYTE
const RAFT_LOG_SHARE = 1 / 16
/** The headroom: the fraction of the memory limit that stays free of data. */
const HEADROOM_SHARE = 0.15

/** The sizes of caches and buffers, bytes. */
export interface CacheSizes {
  /** For the backend's rows. */
  readonly backend: {
    readonly batchBytesMax: number
    readonly pendingBytesMax: number
    readonly cacheBytesMax: number
  }
  /** For LevelDB itself. */
  readonly engine: { readonly cacheBytes: number; readonly writeBufferBytes: number }
  /** The size of a WAL segment, which a repair reads whole. */
  readonly segmentBytes: number
}

/**
 * The configured memory limit, or else the container's limit. Undefined if only physical memory
 * limits the process.
 */
export function memoryLimit(configuredBytes: number): number | undefined {
  if (configuredBytes > 0) return configuredBytes
  const bytes = containerLimitBytes()
  return bytes < totalmem() ? bytes : undefined
}

/** The size of the member's `MemoryBudget`. The remainder is for data, caches and garbage. */
export function budgetBytes(limitBytes: number | undefined): number {
  const availableBytes = (limitBytes ?? totalmem()) - IDLE_PROCESS_BYTES
  const heapBytes = oldGenerationBytesMax() * BUDGET_HEAP_SHARE
  return Math.max(BUDGET_BYTES_MIN, Math.floor(Math.min(availableBytes * BUDGET_SHARE, heapBytes)))
}

/** The memory use above which the member is short of memory. Infinite for an infinite limit. */
export const shortageBytes = (limitBytes: number): number => limitBytes * (1 - HEADROOM_SHARE)

/** The payload limit of the in-memory Raft log, which keeps entries for slow followers. */
export const raftLogBytesMax = (limitBytes: number | undefined): number =>
  Math.max(MEBIBYTE, Math.floor((limitBytes ?? totalmem()) * RAFT_LOG_SHARE))

/** Scales the cache sizes down to a small limit; undefined means the defaults. */
export function cacheSizes(limitBytes: number | undefined): CacheSizes | undefined {
  if (limitBytes === undefined || limitBytes >= ENOUGH_BYTES) return undefined
  const share = (defaultMebibytes: number): number =>
    Math.max(MEBIBYTE, Math.floor((defaultMebibytes * MEBIBYTE * limitBytes) / ENOUGH_BYTES))
  return {
    backend: {
      batchBytesMax: share(8),
      pendingBytesMax: share(64),
      cacheBytesMax: share(32),
    },
    engine: { cacheBytes: share(16), writeBufferBytes: share(8) },
    segmentBytes: share(64),
  }
}
