/** The versions of etcd that a data directory can be exported for. */
export const ETCD_VERSIONS = ['3.4', '3.5', '3.6', '3.7'] as const
export type EtcdVersion = (typeof ETCD_VERSIONS)[number]
