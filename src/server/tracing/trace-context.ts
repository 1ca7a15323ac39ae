/** The trace that a client's request belongs to (W3C Trace Context). */
interface TraceContext {
  /** 32 hexadecimal digits. */
  readonly traceId: string
  /** The span that made the request, 16 hexadecimal digits. */
  readonly parentId: string
  readonly isSampled: boolean
}

/** Version, trace id, parent id and flags. Later versions may append more fields. */
const TRACE_PARENT = /^([\da-f]{2})-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})(-.*)?$/
const SAMPLED = 1

/** Parses a `traceparent` header; undefined if it is missing or invalid. */
export function parseTraceParent(text: string | undefined): TraceContext | undefined {
  const [, version, traceId = '', parentId = '', flags = '', more] =
    TRACE_PARENT.exec(text ?? '') ?? []
  if (version === undefined || version === 'ff') return undefined
  if (version === '00' && more !== undefined) return undefined
  if (/^0+$/.test(traceId) || /^0+$/.test(parentId)) return undefined
  return { traceId, parentId, isSampled: (Number.parseInt(flags, 16) & SAMPLED) !== 0 }
}
