/** The request headers with which this package's client takes part in client redirection. */

/** `true`: the client is connected to another member too, so it does not depend on this one. */
export const HAS_ALTERNATIVE_HEADER = 'etcd-has-alternative'
/** `true`: an unhealthy member should end this watch stream, although it requires no leader. */
export const MAY_MOVE_HEADER = 'etcd-may-move'
