/** What a program gets from the package: a member inside its own process. */
export type { EtcdSettings } from './config/etcd-settings.js'
export type { Clock, Entropy } from './ports/clock.js'
export type { Log, LogFields } from './ports/log.js'
export { Etcd, type EtcdOptions } from './server/etcd.js'
export { TestCluster, type TestClusterOptions } from './server/test-cluster.js'
