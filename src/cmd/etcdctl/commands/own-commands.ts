/** The help heading for commands that etcd's etcdctl lacks. */
export const OWN_COMMANDS = "Commands that etcd's etcdctl does not have"
