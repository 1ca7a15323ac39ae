/**
 * Made from the flag table; do not edit. To rewrite it:
 * `UPDATE_GOLDEN=1 npx vitest run --project unit test/config/settings-argv.test.ts`.
 */

/** The flags of `etcd` as settings. A duration is a number of ms, or a text such as `5m`. */
export interface EtcdSettings {
  /** Name of this member, as used in --initial-cluster. Default `default`. */
  readonly name?: string | undefined
  /** Directory that holds all data of this member. Default `<name>.etcd`. */
  readonly dataDir?: string | undefined
  /** Separate directory for the write-ahead log. Empty: inside the data directory. */
  readonly walDir?: string | undefined
  /** Number of committed entries that triggers a snapshot to disk. Default `100000`. */
  readonly snapshotCount?: number | undefined
  /** Interval between the leader's heartbeats, in milliseconds. Default `100`. */
  readonly heartbeatInterval?: number | undefined
  /**
   * Time without contact with a leader before an election starts, in milliseconds.
   * Default `1000`.
   */
  readonly electionTimeout?: number | undefined
  /** Shorten the first election timeout after startup. Default `true`. */
  readonly initialElectionTickAdvance?: boolean | undefined
  /** URLs to listen on for peer traffic. Default `http://localhost:2380`. */
  readonly listenPeerUrls?: readonly string[] | undefined
  /**
   * URLs to listen on for clients: gRPC, and HTTP unless --listen-client-http-urls is set.
   * Default `http://localhost:2379`.
   */
  readonly listenClientUrls?: readonly string[] | undefined
  /** URLs to listen on for HTTP only; --listen-client-urls then serves gRPC only. */
  readonly listenClientHttpUrls?: readonly string[] | undefined
  /** Maximum number of snapshot files to retain (0: unlimited). Default `5`. */
  readonly maxSnapshots?: number | undefined
  /** Maximum number of WAL files to retain (0: unlimited). Default `5`. */
  readonly maxWals?: number | undefined
  /**
   * Memory limit of the process in bytes (0: the container's limit). Caches are sized
   * accordingly, and requests that add data are rejected near the limit.
   * Default `0`.
   */
  readonly memoryLimit?: number | undefined
  /**
   * Number of worker threads for client connections (0: none). -1: one per two CPU cores,
   * or none with fewer than four cores. Not measured on more than two cores.
   * Default `0`.
   */
  readonly clientThreads?: number | undefined
  /**
   * Use V8 flags, forced garbage collection and undocumented Node.js APIs to save CPU time
   * and memory. False also disables client threads.
   * Default `true`.
   */
  readonly runtimeTuning?: boolean | undefined
  /**
   * Backend size that raises an alarm and stops writes (0: 2 GiB; negative: no limit).
   * Default `0`.
   */
  readonly quotaBackendBytes?: number | undefined
  /**
   * Compact the oldest history when this member nears its quota or its memory limit, but
   * never history that is younger than this, such as 5m (0s: disabled).
   * Default `0s`.
   */
  readonly pressureCompactionRetention?: number | string | undefined
  /**
   * While this member is the leader, disarm the NOSPACE alarm once the backend of every
   * member is at most 75% of its quota.
   * Default `false`.
   */
  readonly autoDisarmNospace?: boolean | undefined
  /**
   * Replace a corrupt or missing backend with a copy from another member or from the WAL.
   * With --join, also replace the member if its WAL is corrupt.
   * Default `true`.
   */
  readonly autoRepair?: boolean | undefined
  /** Maximum time before pending changes are committed to the backend (0: 1s). Default `0s`. */
  readonly backendBatchInterval?: number | string | undefined
  /** Maximum number of pending changes before a backend commit (0: 10000). Default `0`. */
  readonly backendBatchLimit?: number | undefined
  /** Maximum number of operations in a transaction. Default `128`. */
  readonly maxTxnOps?: number | undefined
  /** Maximum size of a client request, in bytes. Default `1572864`. */
  readonly maxRequestBytes?: number | undefined
  /**
   * Maximum concurrent streams per client connection, and for the JSON gateway as a whole
   * (0: no limit).
   * Default `4294967295`.
   */
  readonly maxConcurrentStreams?: number | undefined
  /** Minimum interval that a client must leave between keepalive pings. Default `5s`. */
  readonly grpcKeepaliveMinTime?: number | string | undefined
  /**
   * Interval between the server's keepalive pings on an idle connection (0: no pings).
   * Default `2h`.
   */
  readonly grpcKeepaliveInterval?: number | string | undefined
  /**
   * Time to wait for a ping response before closing the connection (0: no timeout).
   * Default `20s`.
   */
  readonly grpcKeepaliveTimeout?: number | string | undefined
  /** Set SO_REUSEPORT on listening sockets; needs Node.js 22.12. Default `false`. */
  readonly socketReusePort?: boolean | undefined
  /** Set SO_REUSEADDR on listening sockets. It is always set, as in Go. Default `false`. */
  readonly socketReuseAddress?: boolean | undefined
  /** Serve the v3 API as JSON over HTTP. Default `true`. */
  readonly enableGrpcGateway?: boolean | undefined
  /** Serve the web console at /console/. Requires --enable-grpc-gateway. Default `true`. */
  readonly enableConsole?: boolean | undefined
  /** Read timeout of peer connections (at least 5s). Default `5s`. */
  readonly raftReadTimeout?: number | string | undefined
  /** Write timeout of peer connections (at least 5s). Default `5s`. */
  readonly raftWriteTimeout?: number | string | undefined
  /** Comma-separated feature gates to enable or disable: Name=true|false. */
  readonly featureGates?: Readonly<Record<string, boolean>> | undefined
  /**
   * Peer URLs of this member to advertise to the other members.
   * Default `http://localhost:2380`.
   */
  readonly initialAdvertisePeerUrls?: readonly string[] | undefined
  /**
   * Initial members, as comma-separated name=URL pairs. Repeat a name for several URLs.
   * Default `default=http://localhost:2380`.
   */
  readonly initialCluster?: string | readonly string[] | undefined
  /**
   * Bootstrap a cluster ('new') or join a running one ('existing').
   * Only used at the first start.
   * Default `new`.
   */
  readonly initialClusterState?: 'new' | 'existing' | undefined
  /**
   * Token from which the cluster and member IDs are derived, to tell clusters apart.
   * Default `etcd-cluster`.
   */
  readonly initialClusterToken?: string | undefined
  /**
   * URLs of a running cluster to join automatically, or to rejoin after data loss. A member
   * that has data starts normally; if it was removed, it sets its data aside and rejoins.
   * With --initial-cluster, the members listed there bootstrap the cluster if none exists
   * and none of them has data, unless --initial-cluster-state is 'existing'.
   */
  readonly join?: readonly string[] | undefined
  /** Token from 'etcdctl member invite', for --join when authentication is enabled. */
  readonly joinToken?: string | undefined
  /** User with the root role for --join, instead of a token. */
  readonly joinUser?: string | undefined
  /** Password of --join-user. */
  readonly joinPassword?: string | undefined
  /**
   * Client URLs of this member to advertise.
   * Required when --listen-client-urls is set.
   * Default `http://localhost:2379`.
   */
  readonly advertiseClientUrls?: readonly string[] | undefined
  /** URL of the v2 discovery service to bootstrap with. */
  readonly discovery?: string | undefined
  /** Token of this cluster at the v3 discovery service. */
  readonly discoveryToken?: string | undefined
  /** gRPC endpoints of the v3 discovery service. */
  readonly discoveryEndpoints?: readonly string[] | undefined
  /** v3 discovery: dial timeout. Default `2s`. */
  readonly discoveryDialTimeout?: number | string | undefined
  /** v3 discovery: request timeout. Default `5s`. */
  readonly discoveryRequestTimeout?: number | string | undefined
  /** v3 discovery: interval between keepalive pings. Default `2s`. */
  readonly discoveryKeepaliveTime?: number | string | undefined
  /** v3 discovery: timeout of a keepalive ping. Default `6s`. */
  readonly discoveryKeepaliveTimeout?: number | string | undefined
  /** v3 discovery: connect without TLS. Default `true`. */
  readonly discoveryInsecureTransport?: boolean | undefined
  /** v3 discovery: do not verify the certificate of the service. Default `false`. */
  readonly discoveryInsecureSkipTlsVerify?: boolean | undefined
  /** v3 discovery: certificate file of this client. */
  readonly discoveryCert?: string | undefined
  /** v3 discovery: key file of this client. */
  readonly discoveryKey?: string | undefined
  /** v3 discovery: trusted CA file. */
  readonly discoveryCacert?: string | undefined
  /** v3 discovery: user name. */
  readonly discoveryUser?: string | undefined
  /** v3 discovery: password. */
  readonly discoveryPassword?: string | undefined
  /** What to do when v2 discovery fails: 'exit', or serve as v2 'proxy'. Default `proxy`. */
  readonly discoveryFallback?: 'exit' | 'proxy' | undefined
  /** HTTP proxy for requests to the v2 discovery service. */
  readonly discoveryProxy?: string | undefined
  /** DNS domain whose SRV records list the initial members. */
  readonly discoverySrv?: string | undefined
  /** Suffix to the SRV service names looked up. */
  readonly discoverySrvName?: string | undefined
  /** Reject membership changes that would cause quorum loss. Default `true`. */
  readonly strictReconfigCheck?: boolean | undefined
  /**
   * Enable Raft pre-vote: check that an election can be won before starting one.
   * Default `true`.
   */
  readonly preVote?: boolean | undefined
  /** History to keep when compacting automatically (0: no automatic compaction). Default `0`. */
  readonly autoCompactionRetention?: string | undefined
  /**
   * How to interpret --auto-compaction-retention: 'periodic' as a duration (hours if it has
   * no unit), 'revision' as a number of revisions.
   * Default `periodic`.
   */
  readonly autoCompactionMode?: string | undefined
  /** Serve the v2 HTTP API. Default `true`. */
  readonly enableV2?: boolean | undefined
  /**
   * Deprecation stage of the v2 store. 'not-yet': the v2 API is served. From 'write-only'
   * on, it is disabled, and a member that has v2 keys fails to start unless the stage is
   * 'write-only-skip-check'. No stage deletes keys.
   * Default `not-yet`.
   */
  readonly v2Deprecation?:
    | 'not-yet'
    | 'write-only'
    | 'write-only-skip-check'
    | 'write-only-drop-data'
    | 'gone'
    | undefined
  /** Certificate file of the client listeners. */
  readonly certFile?: string | undefined
  /** Key file of the client listeners. */
  readonly keyFile?: string | undefined
  /** Require clients to present a trusted certificate. Default `false`. */
  readonly clientCertAuth?: boolean | undefined
  /** Certificate that this member presents when it connects to itself. Empty: --cert-file. */
  readonly clientCertFile?: string | undefined
  /** Key file for --client-cert-file. Empty: --key-file. */
  readonly clientKeyFile?: string | undefined
  /** Revocation list for client certificates. */
  readonly clientCrlFile?: string | undefined
  /** Allowed common names (CN) of client certificates. */
  readonly clientCertAllowedCn?: readonly string[] | undefined
  /** Allowed host names of client certificates. */
  readonly clientCertAllowedHostname?: readonly string[] | undefined
  /** Trusted CA file for client certificates. */
  readonly trustedCaFile?: string | undefined
  /** Use TLS for clients, with a self-signed certificate generated at startup. Default `false`. */
  readonly autoTls?: boolean | undefined
  /** Certificate file of the peer listeners. */
  readonly peerCertFile?: string | undefined
  /** Key file of the peer listeners. */
  readonly peerKeyFile?: string | undefined
  /** Require peers to present a trusted certificate. Default `false`. */
  readonly peerClientCertAuth?: boolean | undefined
  /** Client certificate that this member presents to peers. Empty: --peer-cert-file. */
  readonly peerClientCertFile?: string | undefined
  /** Key file for --peer-client-cert-file. Empty: --peer-key-file. */
  readonly peerClientKeyFile?: string | undefined
  /** Trusted CA file for peer certificates. */
  readonly peerTrustedCaFile?: string | undefined
  /** Allowed common names (CN) of peer certificates. */
  readonly peerCertAllowedCn?: readonly string[] | undefined
  /** Allowed host names of peer certificates. */
  readonly peerCertAllowedHostname?: readonly string[] | undefined
  /**
   * Use TLS between peers, with a self-signed certificate generated at startup.
   * Default `false`.
   */
  readonly peerAutoTls?: boolean | undefined
  /**
   * Validity of --auto-tls and --peer-auto-tls certificates, in years (at most 7000).
   * Default `1`.
   */
  readonly selfSignedCertValidity?: number | undefined
  /** Revocation list for peer certificates. */
  readonly peerCrlFile?: string | undefined
  /**
   * Interval at which the certificates of open connections are verified again. Connections
   * with an expired or untrusted certificate are closed (0: never, as in etcd).
   * Default `0s`.
   */
  readonly certificateRecheckInterval?: number | string | undefined
  /** TLS 1.2 cipher suites to allow, by their Go names. Empty: secure defaults. */
  readonly cipherSuites?: readonly string[] | undefined
  /** Origins of the web pages that may use the HTTP API (*: all). Empty: only the console. */
  readonly cors?: readonly string[] | undefined
  /**
   * Allowed Host header values in plaintext HTTP requests (*: all). Empty: checks only browsers.
   */
  readonly hostWhitelist?: readonly string[] | undefined
  /** Minimum TLS version: TLS1.2 or TLS1.3. Default `TLS1.2`. */
  readonly tlsMinVersion?: string | undefined
  /** Maximum TLS version: TLS1.2 or TLS1.3. Empty: the highest supported. */
  readonly tlsMaxVersion?: string | undefined
  /** Authentication token type and options: 'simple', or 'jwt,...'. Default `simple`. */
  readonly authToken?: string | undefined
  /** Cost of hashing passwords, from 4 to 31; each step doubles the time. Default `10`. */
  readonly bcryptCost?: number | undefined
  /** Time for which an unused simple token stays valid, in seconds. Default `300`. */
  readonly authTokenTtl?: number | undefined
  /**
   * Login delay for a user after five wrong passwords from one address.
   * Each further failure doubles it, up to 5s (0: no delay, as in etcd).
   * Default `100ms`.
   */
  readonly authFailureDelay?: number | string | undefined
  /** Audit log file, or 'stderr', with one line per client request. Empty: disabled. */
  readonly auditLog?: string | undefined
  /** Requests to record in --audit-log. 'write': writes and denied requests. Default `write`. */
  readonly auditLogLevel?: 'none' | 'write' | 'all' | 'denied' | undefined
  /**
   * If the audit log cannot be written: 'drop' and count records, or 'block' to reject requests.
   * Default `drop`.
   */
  readonly auditLogOnFailure?: 'drop' | 'block' | undefined
  /** Serve profiles in Go's pprof format under /debug/pprof. Default `false`. */
  readonly enablePprof?: boolean | undefined
  /**
   * Detail of the metrics: 'basic', or 'extensive' with histograms per gRPC method.
   * Default `basic`.
   */
  readonly metrics?: string | undefined
  /** Additional URLs to listen on for /metrics and the health checks. */
  readonly listenMetricsUrls?: readonly string[] | undefined
  /** Log a warning when a unary request takes longer than this. Default `300ms`. */
  readonly warningUnaryRequestDuration?: number | string | undefined
  /** Export traces over OpenTelemetry. Default `false`. */
  readonly enableDistributedTracing?: boolean | undefined
  /** Address of the trace collector. Default `localhost:4317`. */
  readonly distributedTracingAddress?: string | undefined
  /** Service name in traces; the same on all members. Default `etcd`. */
  readonly distributedTracingServiceName?: string | undefined
  /** Instance id in traces; different on each member. */
  readonly distributedTracingInstanceId?: string | undefined
  /** Number of requests to sample per million. Default `0`. */
  readonly distributedTracingSamplingRate?: number | undefined
  /**
   * Interval between corruption checks that compare all members' data (0: disabled).
   * Default `0s`.
   */
  readonly corruptCheckTime?: number | string | undefined
  /** Interval between comparisons of the members' compaction hashes. Default `1m`. */
  readonly compactHashCheckTime?: number | string | undefined
  /** Maximum number of revisions that compaction processes per batch (0: 1000). Default `0`. */
  readonly compactionBatchLimit?: number | undefined
  /**
   * Do not verify the SANs of a peer's client certificate against its source address.
   * Default `false`.
   */
  readonly peerSkipClientSanVerification?: boolean | undefined
  /** Interval between progress notifications on an idle watch (0: 10m). Default `0s`. */
  readonly watchProgressNotifyInterval?: number | string | undefined
  /** Log a warning when applying an entry takes longer than this. Default `100ms`. */
  readonly warningApplyDuration?: number | string | undefined
  /**
   * Defragment the backend at startup if it frees at least this many MiB (0: never).
   * Default `0`.
   */
  readonly bootstrapDefragThresholdMegabytes?: number | undefined
  /**
   * Maximum number of learners in the cluster.
   * The value of the member that receives the request to add a learner applies on all members.
   * Members that run etcd each apply their own value. In a cluster that has or had
   * such members, give every member the highest value that the cluster has had.
   * Default `1`.
   */
  readonly maxLearners?: number | undefined
  /** While this member is unhealthy, move gRPC clients to their other endpoints. Default `true`. */
  readonly redirectClients?: boolean | undefined
  /** Prefer this member as the leader over healthy voters with a lower value. Default `0`. */
  readonly leaderPriority?: number | undefined
  /**
   * While this member is the leader, promote learners to voters once they have caught up.
   * Default `false`.
   */
  readonly autoPromoteLearners?: boolean | undefined
  /** Names of learners that neither --auto-promote-learners nor --join promotes. */
  readonly permanentLearners?: readonly string[] | undefined
  /**
   * Remove a member that has been unreachable for this long, once a replacement has joined
   * (0s: disabled).
   * Default `0s`.
   */
  readonly replaceDeadMembersAfter?: number | string | undefined
  /** Pause between compaction batches (0: 10ms). Default `0s`. */
  readonly compactionSleepInterval?: number | string | undefined
  /** Interval between checks for the completion of a downgrade. Default `5s`. */
  readonly downgradeCheckTime?: number | string | undefined
  /**
   * Raft log entries kept in memory for lagging followers. Below 5000: no WAL catch-up.
   * Default `5000`.
   */
  readonly snapshotCatchupEntries?: number | undefined
  /** Directory or s3://bucket/prefix for automatic backups of this member. Empty: disabled. */
  readonly backupDir?: string | undefined
  /** Interval between automatic backups. Default `24h0m0s`. */
  readonly backupInterval?: number | string | undefined
  /**
   * Maximum lag of the WAL archive, which allows point-in-time recovery (0s: no archive).
   * Default `1m0s`.
   */
  readonly backupLogInterval?: number | string | undefined
  /** Number of automatic backups to retain. Default `7`. */
  readonly backupRetention?: number | undefined
  /** Compression of automatic backups and the WAL archive: 'none' or 'gzip'. Default `none`. */
  readonly backupCompression?: 'none' | 'gzip' | undefined
  /** Comma-separated age public keys to encrypt automatic backups and the WAL archive for. */
  readonly backupEncryptionRecipients?: readonly string[] | undefined
  /**
   * Make this member, with its data, the only member of a new cluster.
   * The other members of the old cluster must not keep running.
   * Default `false`.
   */
  readonly forceNewCluster?: boolean | undefined
  /** Disable fsync. A crash of the machine can then lose or corrupt data. Default `false`. */
  readonly unsafeNoFsync?: boolean | undefined
}
