import { join, resolve } from 'node:path'
import { shellWord } from '../../base/format/shell-word.js'
import type { ServerConfig } from '../../config/server-config.js'
import { urlTexts } from '../../config/urls/server-url.js'

export type RescueConfig = Pick<
  ServerConfig,
  'name' | 'dataDir' | 'walDir' | 'initialAdvertisePeerUrls'
>

/** Tells the operator how to bootstrap a new cluster from a data directory that cannot start. */
export function rescueHint(config: RescueConfig): string {
  const { name, dataDir, walDir } = config
  const isDefaultWal = resolve(walDir) === resolve(join(dataDir, 'member', 'wal'))
  const source = isDefaultWal ? dataDir : `${dataDir}:${walDir}`
  const peerUrls = urlTexts(config.initialAdvertisePeerUrls).join(',')
  return (
    `to bootstrap a new cluster from this data, run "etcdutl rescue ${shellWord(source)} ` +
    `--data-dir NEW-DIR --name ${shellWord(name)} --initial-advertise-peer-urls ` +
    `${shellWord(peerUrls)}" and start etcd with --data-dir NEW-DIR`
  )
}
