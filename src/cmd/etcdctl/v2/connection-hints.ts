/** Hints for errors of the v2 client, matched against the error message. */
const HINTS: readonly (readonly [part: RegExp, hint: string])[] = [
  [
    /HTTP request to an HTTPS server|^unexpected status code 400/,
    'The endpoint uses TLS: use https:// and pass --ca-file=FILE.',
  ],
  [/first record does not look like a TLS/, 'The endpoint does not use TLS: use http://.'],
  [
    /unknown authority/,
    "The server's certificate is signed by an unknown CA: pass --ca-file=FILE.",
  ],
  [
    /^unexpected status code 401|the v2 API needs the name and password/,
    'Authentication is enabled: pass --username=NAME:PASSWORD.',
  ],
  [
    /^client: response is invalid json|^unexpected status code 404/,
    'etcd 3.4 and 3.5 serve the v2 API only with --enable-v2, and later versions not at all. ' +
      '`ETCDCTL_API=3 etcdctl help` shows the commands of the v3 API.',
  ],
]

/** The hint line for an error, or an empty string. */
export function hintLine(text: string): string {
  const hint = HINTS.find(([part]) => part.test(text))?.[1]
  return hint === undefined ? '' : `${hint}\n`
}
