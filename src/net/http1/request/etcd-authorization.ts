/**
 * The `Etcd-Authorization` header. The console sends its credentials in it, because an
 * authenticating reverse proxy consumes `Authorization`. Cross-origin pages cannot send it: the
 * preflight response does not allow it.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'

/** In lower case, as Node reports header names. */
export const ETCD_AUTHORIZATION = 'etcd-authorization'

/**
 * `undefined` means that `Authorization` applies. An empty value means an anonymous caller,
 * regardless of `Authorization`.
 */
export function etcdAuthorizationOf({
  headers,
}: Pick<IncomingMessage, 'headers'>): string | undefined {
  const given = headers[ETCD_AUTHORIZATION]
  return typeof given === 'string' ? given : undefined
}

/**
 * Replaces 401 with 403 for requests with this header. A browser attributes a 401 to the proxy,
 * discards the proxy password and prompts for it again.
 */
export const statusFor = (status: number, { req }: ServerResponse): number =>
  status === 401 && etcdAuthorizationOf(req) !== undefined ? 403 : status
