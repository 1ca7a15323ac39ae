/**
 * Made from the flag table; do not edit. To rewrite it:
 * `UPDATE_GOLDEN=1 npx vitest run --project unit test/config/settings-argv.test.ts`.
 */

/** The flags of `etcd` as settings. A duration is a number of ms, or a text such as `5m`. */
export interface EtcdSettings {
  /** Name of this member, as --initial-cluster spells it. Default `default`. */
  readonly name?: string | undefined
  /** Directory that holds all data of this member. Default `<name>.etcd`. */
  readonly dataDir?: string | undefined
  /** Separate directory for the write-ahead log. Empty: inside the data directory. */
  readonly walDir?: string | undefined
  /** Committed entries after which a snapshot goes to disk. Default `100000`. */
  readonly snapshotCount?: number | undefined
  /** Milliseconds between two heartbeats of the leader. Default `100`. */
  readonly heartbeatInterval?: number | undefined
  /** Milliseconds without a leader after which an election starts. Default `1000`. */
  readonly electionTimeout?: number | undefined
  /** Shorten the first wait for a leader after start. Default `true`. */
  readonly initialElectionTickAdvance?: boolean | undefined
  /** URLs to listen on for other members. Default `http://localhost:2380`. */
  readonly listenPeerUrls?: readonly string[] | undefined
  /**
   * URLs to listen on for clients: gRPC, and HTTP unless --listen-client-http-urls is set.
   * Default `http://localhost:2379`.
   */
  readonly listenClientUrls?: readonly string[] | undefined
  /** URLs to listen on for HTTP only; --listen-client-urls then serves gRPC only. */
  readonly listenClientHttpUrls?: readonly string[] | undefined
  /** Snapshot files to keep (0: all). Default `5`. */
  readonly maxSnapshots?: number | undefined
  /** Write-ahead log files to keep (0: all). Default `5`. */
  readonly maxWals?: number | undefined
  /**
   * Bytes of memory that the process may use (0: the limit of its container). Caches follow
   * it, and near it requests that add data are refused.
   * Default `0`.
   */
  readonly memoryLimit?: number | undefined
  /**
   * Threads that serve the connections of clients (0: none; -1: none below four processors,
   * else up to one for every two, started when there are more than eight connections).
   * Default `-1`.
   */
  readonly clientThreads?: number | undefined
  /**
   * Use V8 flags, forced garbage collection and undocumented Node.js APIs to save CPU time
   * and memory. False also disables client threads.
   * Default `true`.
   */
  readonly runtimeTuning?: boolean | undefined
  /**
   * Size of the store at which writes stop with an alarm (0: 2 GiB; negative: no limit).
   * Default `0`.
   */
  readonly quotaBackendBytes?: number | undefined
  /**
   * Longest time that changes wait before they are written to the store (0: 100ms).
   * Default `0s`.
   */
  readonly backendBatchInterval?: number | string | undefined
  /** Most changes that wait before they are written to the store (0: 10000). Default `0`. */
  readonly backendBatchLimit?: number | undefined
  /** Most operations in one transaction. Default `128`. */
  readonly maxTxnOps?: number | undefined
  /** Largest request of a client, in bytes. Default `1572864`. */
  readonly maxRequestBytes?: number | undefined
  /**
   * Calls at a time for a client connection, and for the whole JSON gateway. 0 = no limit.
   * Default `4294967295`.
   */
  readonly maxConcurrentStreams?: number | undefined
  /** Shortest time a client must wait between two pings. Default `5s`. */
  readonly grpcKeepaliveMinTime?: number | string | undefined
  /** Time between two pings of the server on a quiet connection (0: no pings). Default `2h`. */
  readonly grpcKeepaliveInterval?: number | string | undefined
  /**
   * Time to wait for the answer to a ping before the connection is closed (0: for ever).
   * Default `20s`.
   */
  readonly grpcKeepaliveTimeout?: number | string | undefined
  /** Set SO_REUSEPORT on listening sockets; needs Node.js 22.12. Default `false`. */
  readonly socketReusePort?: boolean | undefined
  /** Set SO_REUSEADDR on listening sockets. It always is set, as by Go. Default `false`. */
  readonly socketReuseAddress?: boolean | undefined
  /** Serve the v3 API as JSON over HTTP. Default `true`. */
  readonly enableGrpcGateway?: boolean | undefined
  /**
   * Serve the console for browsers at /console/, where the v3 API is served as JSON.
   * Default `true`.
   */
  readonly enableConsole?: boolean | undefined
  /** Silence after which a connection from a peer is dropped (5s at least). Default `5s`. */
  readonly raftReadTimeout?: number | string | undefined
  /**
   * Time a write to a peer may take before the connection is dropped (5s at least).
   * Default `5s`.
   */
  readonly raftWriteTimeout?: number | string | undefined
  /** Features to switch: Name=true|false, separated by commas. */
  readonly featureGates?: Readonly<Record<string, boolean>> | undefined
  /** URLs of this member that other members connect to. Default `http://localhost:2380`. */
  readonly initialAdvertisePeerUrls?: readonly string[] | undefined
  /**
   * All members at bootstrap: name=URL, separated by commas; a name may come again.
   * Default `default=http://localhost:2380`.
   */
  readonly initialCluster?: string | readonly string[] | undefined
  /**
   * Whether the cluster is started now ('new') or this member joins it ('existing').
   * It matters at the first start only.
   * Default `new`.
   */
  readonly initialClusterState?: 'new' | 'existing' | undefined
  /**
   * Text that goes into the ids of cluster and members, to tell clusters apart.
   * Default `etcd-cluster`.
   */
  readonly initialClusterToken?: string | undefined
  /**
   * URLs of a running cluster that this member joins by itself, or returns to after it lost
   * its data. With data in the directory it changes nothing. With --initial-cluster the
   * members named there bootstrap the cluster if there is none and none of them has data,
   * unless --initial-cluster-state is existing.
   */
  readonly join?: readonly string[] | undefined
  /** Token of 'etcdctl member invite', for --join where authentication is on. */
  readonly joinToken?: string | undefined
  /** User with the role root for --join, in place of a token. */
  readonly joinUser?: string | undefined
  /** Password of --join-user. */
  readonly joinPassword?: string | undefined
  /**
   * URLs of this member that clients connect to.
   * To be set whenever --listen-client-urls is.
   * Default `http://localhost:2379`.
   */
  readonly advertiseClientUrls?: readonly string[] | undefined
  /** URL of the v2 discovery service to bootstrap with. */
  readonly discovery?: string | undefined
  /** Token of this cluster at the v3 discovery service. */
  readonly discoveryToken?: string | undefined
  /** gRPC endpoints of the v3 discovery service. */
  readonly discoveryEndpoints?: readonly string[] | undefined
  /** v3 discovery: time a connection may take. Default `2s`. */
  readonly discoveryDialTimeout?: number | string | undefined
  /** v3 discovery: time a request may take. Default `5s`. */
  readonly discoveryRequestTimeout?: number | string | undefined
  /** v3 discovery: time between two pings. Default `2s`. */
  readonly discoveryKeepaliveTime?: number | string | undefined
  /** v3 discovery: time to wait for the answer to a ping. Default `6s`. */
  readonly discoveryKeepaliveTimeout?: number | string | undefined
  /** v3 discovery: connect without TLS. Default `true`. */
  readonly discoveryInsecureTransport?: boolean | undefined
  /** v3 discovery: do not verify the certificate of the service. Default `false`. */
  readonly discoveryInsecureSkipTlsVerify?: boolean | undefined
  /** v3 discovery: certificate file of this client. */
  readonly discoveryCert?: string | undefined
  /** v3 discovery: key file of this client. */
  readonly discoveryKey?: string | undefined
  /** v3 discovery: file with the certificate authorities to trust. */
  readonly discoveryCacert?: string | undefined
  /** v3 discovery: user name. */
  readonly discoveryUser?: string | undefined
  /** v3 discovery: password. */
  readonly discoveryPassword?: string | undefined
  /** What to do when v2 discovery fails: 'exit', or serve as v2 'proxy'. Default `proxy`. */
  readonly discoveryFallback?: 'exit' | 'proxy' | undefined
  /** HTTP proxy on the way to the v2 discovery service. */
  readonly discoveryProxy?: string | undefined
  /** DNS domain whose SRV records name the members. */
  readonly discoverySrv?: string | undefined
  /** Suffix to the SRV service names looked up. */
  readonly discoverySrvName?: string | undefined
  /** Refuse membership changes that would lose the quorum. Default `true`. */
  readonly strictReconfigCheck?: boolean | undefined
  /** Ask whether an election could be won before starting one. Default `true`. */
  readonly preVote?: boolean | undefined
  /** History to keep when compacting automatically (0: no automatic compaction). Default `0`. */
  readonly autoCompactionRetention?: string | undefined
  /**
   * What --auto-compaction-retention counts: 'periodic' a time (hours, unless it has a unit),
   * 'revision' a number of revisions.
   * Default `periodic`.
   */
  readonly autoCompactionMode?: string | undefined
  /** Serve the v2 HTTP API. Default `true`. */
  readonly enableV2?: boolean | undefined
  /**
   * How far the v2 store is phased out. 'not-yet': it is served. From 'write-only' on, the
   * v2 API is off, and a member with keys of it does not start unless it is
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
  /** Demand a trusted certificate from clients. Default `false`. */
  readonly clientCertAuth?: boolean | undefined
  /** Certificate this member shows as a client of itself. Empty: --cert-file. */
  readonly clientCertFile?: string | undefined
  /** Key to --client-cert-file. Empty: --key-file. */
  readonly clientKeyFile?: string | undefined
  /** Revocation list for client certificates. */
  readonly clientCrlFile?: string | undefined
  /** Common names of which a client certificate must carry one. */
  readonly clientCertAllowedCn?: readonly string[] | undefined
  /** Host names of which a client certificate must carry one. */
  readonly clientCertAllowedHostname?: readonly string[] | undefined
  /** File with the certificate authorities that sign client certificates. */
  readonly trustedCaFile?: string | undefined
  /** Serve clients over TLS with a certificate made at start. Default `false`. */
  readonly autoTls?: boolean | undefined
  /** Certificate file of the peer listeners. */
  readonly peerCertFile?: string | undefined
  /** Key file of the peer listeners. */
  readonly peerKeyFile?: string | undefined
  /** Demand a trusted certificate from peers. Default `false`. */
  readonly peerClientCertAuth?: boolean | undefined
  /** Certificate this member shows to peers. Empty: --peer-cert-file. */
  readonly peerClientCertFile?: string | undefined
  /** Key to --peer-client-cert-file. Empty: --peer-key-file. */
  readonly peerClientKeyFile?: string | undefined
  /** File with the certificate authorities that sign peer certificates. */
  readonly peerTrustedCaFile?: string | undefined
  /** Common names of which a peer certificate must carry one. */
  readonly peerCertAllowedCn?: readonly string[] | undefined
  /** Host names of which a peer certificate must carry one. */
  readonly peerCertAllowedHostname?: readonly string[] | undefined
  /** Talk to peers over TLS with a certificate made at start. Default `false`. */
  readonly peerAutoTls?: boolean | undefined
  /**
   * Years that certificates of --auto-tls and --peer-auto-tls are valid (at most 7000).
   * Default `1`.
   */
  readonly selfSignedCertValidity?: number | undefined
  /** Revocation list for peer certificates. */
  readonly peerCrlFile?: string | undefined
  /**
   * How often the certificates of open connections are judged again.
   * Those that expired or were revoked since are closed. 0: never, as etcd.
   * Default `0s`.
   */
  readonly certificateRecheckInterval?: number | string | undefined
  /** TLS 1.2 cipher suites to offer, by Go's names. Empty: a safe choice. */
  readonly cipherSuites?: readonly string[] | undefined
  /** Origins from which browsers may call the HTTP API (*: all). Default `*`. */
  readonly cors?: readonly string[] | undefined
  /** Host names that plain HTTP requests may be addressed to (*: all). Default `*`. */
  readonly hostWhitelist?: readonly string[] | undefined
  /** Lowest TLS version: TLS1.2 or TLS1.3. Default `TLS1.2`. */
  readonly tlsMinVersion?: string | undefined
  /** Highest TLS version: TLS1.2 or TLS1.3. Empty: the highest there is. */
  readonly tlsMaxVersion?: string | undefined
  /** Kind of authentication token and its options: 'simple', or 'jwt,...'. Default `simple`. */
  readonly authToken?: string | undefined
  /** Cost of hashing passwords, from 4 to 31; each step doubles the time. Default `10`. */
  readonly bcryptCost?: number | undefined
  /** Seconds that an unused simple token stays valid. Default `300`. */
  readonly authTokenTtl?: number | undefined
  /**
   * How long a user waits after five wrong passwords from one address.
   * Each further one doubles it, up to 5s. 0: never, as etcd.
   * Default `100ms`.
   */
  readonly authFailureDelay?: number | string | undefined
  /** File, or 'stderr', that gets a line for each call of a client. Empty: none. */
  readonly auditLog?: string | undefined
  /** Calls that --audit-log gets. 'write': changes and refusals. Default `write`. */
  readonly auditLogLevel?: 'none' | 'write' | 'all' | 'denied' | undefined
  /**
   * When the audit log cannot be written: lose and count its lines, or refuse calls.
   * Default `drop`.
   */
  readonly auditLogOnFailure?: 'drop' | 'block' | undefined
  /** Serve profiles in the format of Go under /debug/pprof. Default `false`. */
  readonly enablePprof?: boolean | undefined
  /**
   * Detail of the metrics: 'basic', or 'extensive' with histograms per gRPC method.
   * Default `basic`.
   */
  readonly metrics?: string | undefined
  /** Further URLs to listen on for /metrics and the health checks. */
  readonly listenMetricsUrls?: readonly string[] | undefined
  /** Time after which a unary request is logged as slow. Default `300ms`. */
  readonly warningUnaryRequestDuration?: number | string | undefined
  /** Export traces over OpenTelemetry. Default `false`. */
  readonly enableDistributedTracing?: boolean | undefined
  /** Address of the trace collector. Default `localhost:4317`. */
  readonly distributedTracingAddress?: string | undefined
  /** Service name in traces; the same on all members. Default `etcd`. */
  readonly distributedTracingServiceName?: string | undefined
  /** Instance id in traces; different on each member. */
  readonly distributedTracingInstanceId?: string | undefined
  /** Traces to take out of a million requests. Default `0`. */
  readonly distributedTracingSamplingRate?: number | undefined
  /** Time between two comparisons of the stores of all members (0: none). Default `0s`. */
  readonly corruptCheckTime?: number | string | undefined
  /** Time between two comparisons of compaction hashes. Default `1m`. */
  readonly compactHashCheckTime?: number | string | undefined
  /** Most revisions that compaction looks at in one go (0: 1000). Default `0`. */
  readonly compactionBatchLimit?: number | undefined
  /**
   * Do not compare the names in a peer certificate with the address it comes from.
   * Default `false`.
   */
  readonly peerSkipClientSanVerification?: boolean | undefined
  /** Time between two progress notifications of a quiet watch (0: 10m). Default `0s`. */
  readonly watchProgressNotifyInterval?: number | string | undefined
  /** Time after which applying an entry is logged as slow. Default `100ms`. */
  readonly warningApplyDuration?: number | string | undefined
  /** Megabytes to be won that make the store be defragmented at start (0: never). Default `0`. */
  readonly bootstrapDefragThresholdMegabytes?: number | undefined
  /**
   * Maximum number of learners in the cluster.
   * Each member checks it when it applies a membership change, so use the same value on all.
   * A new member replays earlier changes: give it the highest value that the cluster has had.
   * Default `1`.
   */
  readonly maxLearners?: number | undefined
  /**
   * Remove a member that no one has heard of for this long, once another one has taken its
   * place; 0s removes none.
   * Default `0s`.
   */
  readonly replaceDeadMembersAfter?: number | string | undefined
  /** Pause of compaction between two batches (0: 10ms). Default `0s`. */
  readonly compactionSleepInterval?: number | string | undefined
  /** Time between two checks whether a downgrade is complete. Default `5s`. */
  readonly downgradeCheckTime?: number | string | undefined
  /** Log entries kept after a snapshot for members that lag behind. Default `5000`. */
  readonly snapshotCatchupEntries?: number | undefined
  /**
   * Folder, or s3://bucket/prefix, that this member saves its store into by itself; none
   * without one.
   */
  readonly backupDir?: string | undefined
  /** Time from one backup to the next. Default `24h0m0s`. */
  readonly backupInterval?: number | string | undefined
  /** How late the log that is kept behind the backups may be; 0s keeps none. Default `1m0s`. */
  readonly backupLogInterval?: number | string | undefined
  /** How many of its backups the member keeps. Default `7`. */
  readonly backupRetention?: number | undefined
  /**
   * Make this member, with its data, the only member of a new cluster.
   * The other members of the old one must not run on.
   * Default `false`.
   */
  readonly forceNewCluster?: boolean | undefined
  /**
   * Do not wait for the disk. A crash of the machine may then lose or spoil data.
   * Default `false`.
   */
  readonly unsafeNoFsync?: boolean | undefined
  /**
   * Compare compaction hashes of members from time to time.
   * Default `false`.
   * @deprecated Use `featureGates: { CompactHashCheck: true }`.
   */
  readonly experimentalCompactHashCheckEnabled?: boolean | undefined
  /**
   * Compare the store with the peers before serving.
   * Default `false`.
   * @deprecated Use `featureGates: { InitialCorruptCheck: true }`.
   */
  readonly experimentalInitialCorruptCheck?: boolean | undefined
  /**
   * Share the remaining time of leases, so that a new leader does not start them afresh.
   * Default `false`.
   * @deprecated Use `featureGates: { LeaseCheckpoint: true }`.
   */
  readonly experimentalEnableLeaseCheckpoint?: boolean | undefined
  /**
   * Keep the remaining time of leases over restarts too.
   * Default `false`.
   * @deprecated Use `featureGates: { LeaseCheckpointPersist: true }`.
   */
  readonly experimentalEnableLeaseCheckpointPersist?: boolean | undefined
  /**
   * Call peers from the first advertised peer URL with an IP address that is no loopback.
   * Default `false`.
   * @deprecated Use `featureGates: { SetMemberLocalAddr: true }`.
   */
  readonly experimentalSetMemberLocaladdr?: boolean | undefined
  /**
   * Have the gRPC health service say NOT_SERVING while the store is defragmented.
   * Default `false`.
   * @deprecated Use `featureGates: { StopGRPCServiceOnDefrag: true }`.
   */
  readonly experimentalStopGrpcServiceOnDefrag?: boolean | undefined
}
