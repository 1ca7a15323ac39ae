/** Every combination of the facts that decide a member's data directory in the image. */

export const IMAGE_DATA = '/data/etcd'
const BITNAMI_DATA = '/bitnami/etcd/data'
const OLD_BITNAMI_DATA = '/opt/bitnami/etcd/data'
/** Not the default of any image. */
const OTHER_DATA = '/etcd-data'

export interface Container {
  /** Who finds the data directory missing, or `relative` if it is set to `name`. */
  readonly mode: 'entrypoint' | 'launcher' | 'file' | 'relative'
  readonly name: string
  /** `name` in / and in /var/lib/etcd. */
  readonly root: string
  readonly home: string
  readonly data: readonly string[]
  readonly volumes: readonly string[]
  readonly newVolumes: readonly string[]
  readonly tmpfs: readonly string[]
  readonly writable: readonly string[]
  /** Has `root` if that exists. */
  readonly existing: readonly string[]
}

/** `recorded` is the anonymous volume after a member has used it without any other volume. */
type Storage = 'container' | 'anonymous' | 'recorded' | 'volume' | 'tmpfs'

interface Directory {
  readonly path: string
  readonly storage: Storage
  readonly hasData: boolean
}

/** The states of one directory. A tmpfs is empty when a container starts. */
const states = (path: string, ...storages: Storage[]): Directory[] =>
  storages.flatMap((storage) =>
    (storage === 'tmpfs' ? [false] : [false, true]).map((hasData) => ({ path, storage, hasData })),
  )
const unused = (path: string): Directory => ({ path, storage: 'container', hasData: false })

const product = <Item>(choices: readonly (readonly Item[])[]): Item[][] =>
  choices.reduce<Item[][]>(
    (rows, items) => rows.flatMap((row) => items.map((item) => [...row, item])),
    [[]],
  )

const ACCESS = ['root', 'user', 'read-only'] as const

function containers(mode: Container['mode'], name: string): Container[] {
  const root = `/${name}`
  const home = `/var/lib/etcd/${name}`
  const isInData = root === IMAGE_DATA
  const rows = product([
    states(IMAGE_DATA, 'anonymous', 'recorded', 'volume', 'tmpfs'),
    states(home, 'container', 'volume', 'tmpfs'),
    ...(isInData ? [] : [states(root, 'container', 'volume', 'tmpfs')]),
    // A setup has the volume of one version of Bitnami's image.
    [
      unused(BITNAMI_DATA),
      ...states(BITNAMI_DATA, 'volume'),
      ...states(OLD_BITNAMI_DATA, 'volume'),
    ],
    [unused(OTHER_DATA), ...states(OTHER_DATA, 'volume')],
  ])
  return rows.flatMap((row) => {
    const paths = (test: (one: Directory) => boolean) => row.filter(test).map(({ path }) => path)
    const on = (storage: Storage) => paths((one) => one.storage === storage)
    const mounted = paths(({ storage }) => storage !== 'container')
    const facts = {
      data: paths(({ hasData }) => hasData),
      volumes: on('volume'),
      newVolumes: on('recorded').length > 0 ? on('volume') : [],
      tmpfs: on('tmpfs'),
      existing: paths((one) => one.path === root && (one.hasData || mounted.includes(root))),
    }
    const writable = {
      root: ['/', root, home, BITNAMI_DATA, OLD_BITNAMI_DATA, OTHER_DATA, ...mounted],
      user: [home, BITNAMI_DATA, OTHER_DATA, ...mounted, ...facts.data],
      'read-only': mounted,
    }
    return ACCESS.map((access) => ({
      mode,
      name,
      root,
      home,
      ...facts,
      writable: writable[access],
    }))
  })
}

export const CONTAINERS: readonly Container[] = [
  ...containers('entrypoint', 'default.etcd'),
  ...containers('launcher', 'default.etcd'),
  ...containers('file', 'default.etcd'),
  ...containers('relative', 'mine'),
  ...containers('relative', 'data/etcd'),
]
