import type { ServerConfig } from '../../config/server-config.js'
import { formatUrlsByName } from '../../config/urls/initial-cluster.js'
import { isSocket, type ServerUrl, splitHostPort } from '../../config/urls/server-url.js'

const isAnyPort = (url: ServerUrl): boolean => !isSocket(url) && url.host.endsWith(':0')

/** Replaces port 0 in a URL with the port that was bound. */
export function withPortOf(url: ServerUrl, boundAddress: string): ServerUrl {
  const bound = splitHostPort(boundAddress)
  if (!isAnyPort(url) || bound.kind === 'refused') return url
  const host = url.host.replace(/0$/, bound.value.port)
  return { ...url, host, text: url.text.replace(url.host, () => host) }
}

/** An advertised port 0 stands for the port of the listener at the same position in the list. */
function advertised(urls: readonly ServerUrl[], bound: readonly ServerUrl[]): readonly ServerUrl[] {
  return urls.map((url, at) => withPortOf(url, (bound[at] ?? bound[0])?.host ?? ''))
}

/** Returns the configuration with port 0 in its advertised URLs replaced by the bound ports. */
export function withBoundPorts(
  config: ServerConfig,
  bound: Readonly<{ clients: readonly ServerUrl[]; peers: readonly ServerUrl[] }>,
): ServerConfig {
  const { name, initialCluster } = config
  const own = initialCluster.members.get(name)
  const peerUrls = advertised(config.initialAdvertisePeerUrls, bound.peers)
  const named = {
    ...config,
    advertiseClientUrls: advertised(config.advertiseClientUrls, bound.clients),
    initialAdvertisePeerUrls: peerUrls,
  }
  if (own === undefined || !own.some(isAnyPort)) return named
  const members = new Map(initialCluster.members).set(name, advertised(own, bound.peers))
  const text = formatUrlsByName(members)
  return { ...named, initialCluster: { ...initialCluster, text, members } }
}
