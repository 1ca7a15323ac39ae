/** Version of this project, as in package.json. */
export const PROJECT_VERSION = '2.0.0'

/**
 * The last line of each program's `--version`. It avoids the words "etcd" and "version", which
 * scripts search for in the other lines.
 */
export const RELEASE_LINE = `Release: ${PROJECT_VERSION}`

/**
 * The etcd version that this server reports in `/version`, `--version` and peer headers. It is also
 * the newest cluster version that it supports.
 */
export const SERVER_VERSION = '3.7.5'

/**
 * The commit shown by `--version` and in the server log. Builds of this project do not record it.
 */
export const GIT_SHA = 'Not provided'

/**
 * Value of the `X-Server-Program` header, which distinguishes this program's members from etcd's.
 */
export const PROGRAM = 'etcd-server'

/** Oldest cluster version a member of ours can join (header `X-Min-Cluster-Version`). */
export const MIN_CLUSTER_VERSION = '3.0.0'

/** Version of the v3 API, as `etcdctl version` and the capability checks show it. */
export const API_VERSION = SERVER_VERSION.replace(/\.\d+$/, '')
