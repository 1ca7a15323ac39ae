/** Startup cannot continue. Where etcd fails for the same reason, the message is etcd's. */
export class BootstrapError extends Error {
  override readonly name = 'BootstrapError'
}
