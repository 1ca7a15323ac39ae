/** Converts an IPv4-mapped IPv6 address, as a dual-stack socket reports it, to plain IPv4. */
export const unmapIpv4 = (address: string): string =>
  address.replace(/^::ffff:(?=\d+\.\d+\.\d+\.\d+$)/i, '')
