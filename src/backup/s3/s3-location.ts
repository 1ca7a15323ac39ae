/** A backup location in an object store: `s3://bucket/prefix?endpoint=URL&region=NAME`. */
export interface S3Location {
  readonly bucket: string
  /** Prefix of the object keys; empty, or ends in a slash. */
  readonly prefix: string
  /** Undefined means the endpoint from AWS's variables and files, or else AWS itself. */
  readonly endpoint: string | undefined
  readonly region: string | undefined
  /** Whether URLs have the bucket in their path rather than in their host name. */
  readonly isPathStyle: boolean
}

const PARAMETERS = ['endpoint', 'region', 'path-style']

/**
 * Parses a location. `configured` is the endpoint from AWS's own settings. Throws if the location
 * is invalid.
 */
export function parseS3Location(text: string, configured: string | undefined): S3Location {
  const fail = (reason: string): Error => new Error(`backup location: ${reason}`)
  const parsed = URL.canParse(text) ? new URL(text) : undefined
  if (parsed === undefined || parsed.host === '') {
    throw fail('expected s3://bucket/prefix?endpoint=URL&region=NAME&path-style=true')
  }
  if (`${parsed.username}${parsed.password}` !== '') {
    throw fail('credentials belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, not in the URL')
  }
  const unknown = [...parsed.searchParams.keys()].find((name) => !PARAMETERS.includes(name))
  if (unknown !== undefined) {
    throw fail(`unknown parameter ${JSON.stringify(unknown)}; known are ${PARAMETERS.join(', ')}`)
  }
  const endpoint = parsed.searchParams.get('endpoint') ?? undefined
  if (endpoint !== undefined && !/^https?:\/\/[^/@?#]+(\/[^@?#]*)?$/.test(endpoint)) {
    throw fail('its endpoint must be a URL such as https://host:port')
  }
  const pathStyle = parsed.searchParams.get('path-style')
  if (pathStyle !== null && pathStyle !== 'true' && pathStyle !== 'false') {
    throw fail('its path-style must be true or false')
  }
  const path = decodeURIComponent(parsed.pathname).replace(/^\/+|\/+$/g, '')
  // Servers other than AWS rarely have a host name per bucket.
  const hasCustomEndpoint = (endpoint ?? configured) !== undefined
  return {
    bucket: parsed.host,
    prefix: path === '' ? '' : `${path}/`,
    endpoint,
    region: parsed.searchParams.get('region') ?? undefined,
    isPathStyle: pathStyle === null ? hasCustomEndpoint : pathStyle === 'true',
  }
}
