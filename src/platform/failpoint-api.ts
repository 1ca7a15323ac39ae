/** The HTTP API of gofail, etcd's failpoint library. */
import { TERMS_CHARACTERS_MAX } from '../base/fault-injection/failpoint-terms.js'
import {
  armFailpoint,
  disarmFailpoint,
  FAILPOINT_NAMES,
  failpointErrors,
  failpointStatus,
} from '../base/fault-injection/failpoints.js'

/** Large enough for a request that arms all failpoints at once. */
export const FAILPOINT_BODY_BYTES_MAX = 64 * TERMS_CHARACTERS_MAX

export interface FailpointRequest {
  readonly method: string
  /** The URL path without its leading slash. */
  readonly name: string
  /** Undefined when it was too long. */
  readonly body: string | undefined
}

export interface FailpointResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/** Parses `name=terms;name=terms`. A syntax error is reported with gofail's message. */
export function parseAssignments(
  text: string,
): { readonly problem: string } | { readonly pairs: readonly (readonly [string, string])[] } {
  const pairs: [string, string][] = []
  for (const assignment of text.split(';')) {
    if (assignment === '') continue
    const [name, terms, ...more] = assignment.split('=')
    if (name === undefined || terms === undefined || more.length > 0) {
      return { problem: `bad failpoint ${JSON.stringify(assignment)}` }
    }
    pairs.push([name, terms])
  }
  return { pairs }
}

export function handleFailpointRequest({
  method,
  name,
  body,
}: FailpointRequest): FailpointResponse {
  switch (method) {
    case 'PUT':
      return put(name, body)
    case 'GET':
      return get(name)
    case 'DELETE': {
      const problem = disarmFailpoint(name)
      if (problem === undefined) return DONE
      return failed(400, `failed to delete failpoint ${failpointErrors[problem]}`)
    }
    default:
      return failed(405, 'Method not allowed', { Allow: 'PUT' })
  }
}

const DONE: FailpointResponse = { status: 204, headers: {}, body: '' }

const found = (body: string): FailpointResponse => ({ status: 200, headers: {}, body })

function failed(
  status: number,
  text: string,
  more: Readonly<Record<string, string>> = {},
): FailpointResponse {
  const headers = {
    'Content-Type': 'text/plain; charset=utf-8',
    'X-Content-Type-Options': 'nosniff',
    ...more,
  }
  return { status, headers, body: `${text}\n` }
}

function put(name: string, body: string | undefined): FailpointResponse {
  if (body === undefined) return failed(400, 'failed ReadAll in PUT')
  const isMany = name.toLowerCase() === 'failpoints'
  const parsed = isMany ? parseAssignments(body) : { pairs: [[name, body] as const] }
  if ('problem' in parsed) return failed(400, `fail to parse failpoint: ${parsed.problem}`)
  for (const [one, terms] of parsed.pairs) {
    const problem = armFailpoint(one, terms)
    if (problem === undefined) continue
    return failed(400, `fail to set failpoint: ${failpointErrors[problem]}`)
  }
  return DONE
}

function get(name: string): FailpointResponse {
  if (name === '') {
    const lines = FAILPOINT_NAMES.map((one) => {
      const status = failpointStatus(one)
      return `${one}=${status.kind === 'armed' ? status.text : ''}\n`
    })
    return found(lines.sort().join(''))
  }
  const isCount = name.endsWith('/count')
  const status = failpointStatus(isCount ? name.slice(0, -'/count'.length) : name)
  if (status.kind === 'armed') return found(isCount ? String(status.count) : `${status.text}\n`)
  const code = isCount && status.problem === 'DISABLED' ? 500 : 404
  return failed(code, `failed to GET: ${failpointErrors[status.problem]}`)
}
