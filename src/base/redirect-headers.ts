/** The request headers with which this package's client takes part in client redirection. */

export const CLIENT_USER_AGENT = 'etcd-client-node'
/** `true`: if this call is refused, the client retries it on another endpoint. */
export const MAY_REFUSE_HEADER = 'etcd-may-refuse'
/** `true`: an unhealthy member should end this watch stream, although it requires no leader. */
export const MAY_MOVE_HEADER = 'etcd-may-move'
