/**
 * Connection options that only this package's own clients set. The client's public type
 * declarations import this file, so it must not import the transport.
 */
export interface ConnectionTraits {
  /** Whether to detect a server that stops responding. Default: false, as in Go. */
  readonly checksLiveness?: boolean
  /** Whether watch streams use a `SharedWindow`, for a client that has many. Default: false. */
  readonly sharesWatchWindow?: boolean
}
