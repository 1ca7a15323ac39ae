/** The histograms that the checks of `doctor` read. The buckets of all others are left out. */
const HISTOGRAMS = /^etcd_(?:disk_wal_fsync_duration|network_peer_round_trip_time)_seconds_bucket\{/
const FAMILIES = /^(?:etcd|os|process)_/
const BUCKET = /^\w+_bucket\{/

/**
 * Reduces the text of `/metrics` to the samples that help to diagnose a member. The series of
 * tenants reveal names and key counts, so they can be left out.
 */
export const diagnosticMetrics = (text: string, hasTenants: boolean): string =>
  text
    .split('\n')
    .filter((line) => FAMILIES.test(line) && (!BUCKET.test(line) || HISTOGRAMS.test(line)))
    .filter((line) => hasTenants || !line.startsWith('etcd_server_tenant_'))
    .join('\n')
