/** Limits of the gRPC layer. Connection limits are in Http2Limits. */
export interface GrpcLimits {
  /** Bytes of one request message, after decompression too. Default 4 MiB, as grpc-go. */
  readonly receiveBytesMax: number
  /** Bytes of one response message. Default 2^31 - 1, as grpc-go. */
  readonly sendBytesMax: number
  /**
   * Bytes that may be queued on one response stream before `send` returns false. Default 256 KiB.
   */
  readonly sendQueueBytesMax: number
}

export const DEFAULT_GRPC_LIMITS: GrpcLimits = {
  receiveBytesMax: 4 << 20,
  sendBytesMax: 0x7fff_ffff,
  sendQueueBytesMax: 256 << 10,
}
