/** The two kinds of stream between members. */
export const STREAM_KINDS = ['message', 'append'] as const
export type StreamKind = (typeof STREAM_KINDS)[number]

/** The request path of each kind. */
export const STREAM_PATHS: Readonly<Record<StreamKind, string>> = {
  message: '/raft/stream/message',
  append: '/raft/stream/msgapp',
}

/** The name of each kind in the server log. */
export const STREAM_NAMES: Readonly<Record<StreamKind, string>> = {
  message: 'stream Message',
  append: 'stream MsgApp v2',
}
