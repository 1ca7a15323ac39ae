/** Link only to HTTP(S) URLs: a member can advertise any URL. */
const PAGE_URL = /^https?:\/\//i

/** The URL of a member's console, under its first HTTP(S) client URL. */
export function consoleUrl(clientUrls: readonly string[] = []): string | undefined {
  const url = clientUrls.find((one) => PAGE_URL.test(one))
  return url === undefined ? undefined : `${url.replace(/\/+$/, '')}/console/`
}
