/** `host:port` as Go's net.JoinHostPort writes it: an IPv6 address goes in brackets. */
export const joinHostPort = (host: string, port: number | string): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
