/** Metrics of /v2/keys requests. All methods are called on the hot path. */
export interface KeyMetrics {
  /** `method` is etcd's label: QGET is a quorum read. Watches are not counted. */
  received(method: string): void
  completed(method: string, tookMs: number): void
  /** `status` is the HTTP status of the response. */
  failed(method: string, status: number): void
  /** Counts a watch request. */
  waited(): void
}
