import type { LookupFunction } from 'node:net'

/** Loaded on first use, to keep the start of etcdctl fast. */
const systemLookup: LookupFunction = (host, options, done) =>
  process.getBuiltinModule('node:dns').lookup(host, options, done)

/**
 * The `lookup` option of a socket that finds all addresses of a name, as Go does. By default,
 * Node.js omits a family that only loopback has, such as 127.0.0.1 on an IPv6-only machine.
 */
export const lookupAllFamilies =
  (lookup = systemLookup): LookupFunction =>
  (host, options, done) =>
    lookup(host, { ...options, hints: 0 }, done)
