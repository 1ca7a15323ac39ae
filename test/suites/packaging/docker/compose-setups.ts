/** Ways in which public compose files run etcd. The test adds only the image and container names. */

interface ComposeSetup {
  readonly title: string
  readonly services: Readonly<Record<string, object>>
  /** A directory in which etcd has written data before. */
  readonly existingData?: string
  /** The first start must fail and name `--user 0`. */
  readonly needsRoot?: boolean
  /** The data is on no volume, as with the original image. */
  readonly isEphemeral?: boolean
}

const ANY = 'http://0.0.0.0:2379'
const OPEN = { ALLOW_NONE_AUTHENTICATION: 'yes' }
const URLS = { ETCD_LISTEN_CLIENT_URLS: ANY, ETCD_ADVERTISE_CLIENT_URLS: ANY }
const NAMES = ['member', 'second', 'third']

const clusterMember = (name: string): object => ({
  volumes: [`./${name}:/etcd_data`],
  environment: {
    ...OPEN,
    ETCD_NAME: name,
    ETCD_ADVERTISE_CLIENT_URLS: `http://${name}:2379`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${name}:2380`,
    ETCD_INITIAL_CLUSTER: NAMES.map((one) => `${one}=http://${one}:2380`).join(),
  },
})

export const COMPOSE_SETUPS: readonly ComposeSetup[] = [
  {
    title: 'Milvus: a bind mount at /etcd, and etcdctl as the health check',
    existingData: 'store',
    needsRoot: true,
    services: {
      member: {
        command: `etcd --data-dir /etcd -listen-client-urls ${ANY} -advertise-client-urls=${ANY}`,
        environment: { ETCD_AUTO_COMPACTION_MODE: 'revision', ETCD_AUTO_COMPACTION_RETENTION: 500 },
        volumes: ['./store:/etcd'],
        healthcheck: { test: ['CMD', 'etcdctl', 'endpoint', 'health'], interval: '2s' },
      },
    },
  },
  {
    title: "APISIX: Bitnami's variables and a named volume",
    services: {
      member: {
        environment: { ...OPEN, ...URLS, ETCD_ENABLE_V2: 'true' },
        volumes: ['store:/bitnami/etcd'],
      },
    },
  },
  {
    title: 'three Bitnami members with mounts that no image uses',
    isEphemeral: true,
    services: Object.fromEntries(NAMES.map((name) => [name, clusterMember(name)])),
  },
  {
    title: "root with a bind mount at Bitnami's older path",
    existingData: 'store',
    services: {
      member: { user: 'root', environment: URLS, volumes: ['./store:/opt/bitnami/etcd/data'] },
    },
  },
  {
    title: 'etcd-manage: no command, and a bind mount at /default.etcd',
    existingData: 'store',
    needsRoot: true,
    services: {
      member: { environment: { ...URLS, ETCDCTL_API: 3 }, volumes: ['./store:/default.etcd'] },
    },
  },
  {
    title: 'Patroni: only flags, with the legacy client port',
    isEphemeral: true,
    services: {
      member: {
        command: ['listen', 'advertise'].flatMap((kind) => [
          `-${kind}-client-urls`,
          `${ANY},http://0.0.0.0:4001`,
        ]),
      },
    },
  },
  {
    title: 'a development container: a shell runs etcd in the background',
    isEphemeral: true,
    services: {
      member: {
        user: 'root',
        entrypoint: ['/bin/sh', '-c'],
        command: [
          `/usr/local/bin/etcd --debug --listen-client-urls=${ANY} --advertise-client-urls=${ANY} & wait`,
        ],
      },
    },
  },
]
