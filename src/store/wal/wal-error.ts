/** Why a WAL cannot be opened or written. The messages are etcd's where etcd has one. */
export const walErrorTexts = {
  METADATA_CONFLICT: 'wal: conflicting metadata found',
  FILE_NOT_FOUND: 'wal: file not found',
  /** A record's data does not match its checksum. */
  RECORD_CRC_MISMATCH: 'walpb: crc mismatch',
  /** A segment's checksum does not continue that of the previous segment. */
  CHAIN_CRC_MISMATCH: 'wal: crc mismatch',
  SNAPSHOT_MISMATCH: 'wal: snapshot mismatch',
  SNAPSHOT_NOT_FOUND: 'wal: snapshot not found',
  /** An entry is missing between two others. */
  ENTRY_GAP: 'wal: slice bounds out of range',
  RECORD_TOO_LONG: 'wal: max entry size limit exceeded',
  /**
   * Committed entries are missing: the end of the WAL, or the snapshot that covers them, is lost.
   */
  COMMIT_OUT_OF_RANGE: 'state.commit is out of range',
  /** A record is truncated in a segment other than the last. */
  TORN: 'unexpected EOF',
  /** A length field that no writer produces, or a zero one followed by data in the same sector. */
  BAD_LENGTH: 'wal: bad record length',
  UNKNOWN_RECORD: 'unexpected block type',
  /** The checksum is valid, but the data does not match the record's type. */
  BAD_RECORD: 'wal: record cannot be decoded',
  METADATA_MISSING: 'wal: no metadata found',
  LOCKED: 'fileutil: file already locked',
  EXISTS: 'file already exists',
  /** A write failed. The state on disk is unknown, so the WAL accepts no more writes. */
  WRITE_FAILED: 'wal: write failed',
  CLOSED: 'wal: closed',
} as const

export type WalErrorCode = keyof typeof walErrorTexts

/** Match on `code`. `message` is etcd's message, possibly with details. */
export class WalError extends Error {
  override readonly name = 'WalError'
  readonly code: WalErrorCode

  constructor(
    code: WalErrorCode,
    options: { readonly message?: string; readonly cause?: unknown } = {},
  ) {
    const { message, cause } = options
    super(message ?? walErrorTexts[code], cause === undefined ? {} : { cause })
    this.code = code
  }

  /** Returns this error with the location of the corruption. */
  at(path: string, offset: number): WalError {
    const message = `${this.message} (${path} at offset ${offset})`
    return new WalError(this.code, { message, cause: this.cause })
  }
}
