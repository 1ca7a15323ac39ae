/** The steady load of the Kubernetes benchmark: the requests of a small cluster, at fixed rates. */
import { sleep } from '../lib/servers.mjs'
import { event, NAMESPACE, repeat } from './workloads.mjs'

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'
const NODES = 150
const LEASE_RENEWAL_SECONDS = 10
const CONFIG_MAPS = 150
const CONFIG_MAP_BYTES = 4096

/** The API server does not write an unchanged object, so each `version` has other data. */
const configMap = (number, version) => ({
  metadata: { name: `config-${number}` },
  data: { settings: `${version}`.padEnd(CONFIG_MAP_BYTES, '.') },
})

/** Creates or renews a node's lease, as its kubelet does, and returns the new resource version. */
async function writeLease(api, node, resourceVersion) {
  const name = `node-${node}`
  // Kubernetes requires six decimal places.
  const renewTime = new Date().toISOString().replace('Z', '000Z')
  const lease = { metadata: { name, resourceVersion }, spec: { holderIdentity: name, renewTime } }
  return JSON.parse(await api('PUT', `${LEASES}/${name}`, lease)).metadata.resourceVersion
}

/**
 * Starts each request of a minute on schedule, even if earlier ones are in flight. It starts at a
 * random point of its interval, so that requests of different kinds do not share their WAL writes.
 */
function sendForOneMinute({ perSecond, send }, minute) {
  const count = 60 * perSecond
  const requests = Array.from({ length: count }, async (_, at) => {
    await sleep(((at + Math.random()) * 1000) / perSecond)
    await send(minute * count + at)
  })
  return Promise.all(requests)
}

/**
 * Creates the objects of the load. Returns a function that runs the given minute of the load,
 * counted from 0, and rejects if a request fails.
 */
export async function prepareSteadyLoad(api) {
  const leaseVersions = []
  await repeat(NODES, (node) => {
    leaseVersions[node] = writeLease(api, node)
    return leaseVersions[node]
  })
  await repeat(CONFIG_MAPS, (number) =>
    api('POST', `${NAMESPACE}/configmaps`, configMap(number, 'initial')),
  )

  function renewLease(count) {
    const node = count % NODES
    leaseVersions[node] = leaseVersions[node].then((version) => writeLease(api, node, version))
    return leaseVersions[node]
  }
  function updateConfigMap(count) {
    const number = count % CONFIG_MAPS
    return api('PUT', `${NAMESPACE}/configmaps/config-${number}`, configMap(number, count))
  }
  const requestKinds = [
    { perSecond: NODES / LEASE_RENEWAL_SECONDS, send: renewLease },
    { perSecond: 5, send: updateConfigMap },
    { perSecond: 5, send: (count) => api('POST', `${NAMESPACE}/events`, event(count)) },
    { perSecond: 1.5, send: () => api('GET', `${NAMESPACE}/services`) },
  ]
  return (minute) => Promise.all(requestKinds.map((kind) => sendForOneMinute(kind, minute)))
}
