/** Version of this project, as its package says. */
export const PROJECT_VERSION = '0.8.2'

/**
 * Version of etcd that this daemon answers for: `/version`, `--version`, peer headers, and the
 * newest cluster version that it can run under.
 */
export const SERVER_VERSION = '3.7.4'

/** What `--version` and the log say of the commit: builds of this project do not note it. */
export const GIT_SHA = 'Not provided'

/** How members of this program know each other from those of etcd: header `X-Server-Program`. */
export const PROGRAM = 'etcd-server'

/** Oldest cluster version a member of ours can join (header `X-Min-Cluster-Version`). */
export const MIN_CLUSTER_VERSION = '3.0.0'

/** Version of the v3 API, as `etcdctl version` and the capability checks show it. */
export const API_VERSION = SERVER_VERSION.replace(/\.\d+$/, '')
