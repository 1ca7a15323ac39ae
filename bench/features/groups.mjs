/** The groups of rows. `run` receives a `Trial`, and `peer` replaces the newest etcd. */
import { createCertificates } from '../lib/certificates.mjs'
import { V2_PEER } from '../lib/servers.mjs'
import { clusterRows } from './groups/cluster.mjs'
import { etcdctlRows } from './groups/etcdctl.mjs'
import { nodeClientRows } from './groups/node-client.mjs'
import { proxyRows, v2ProxyRows } from './groups/proxy.mjs'
import { storeRows } from './groups/store.mjs'

/** Runs a script of the load generator on a new member. */
async function loadMember(trial, script, { clear = 'clear', ...options } = {}) {
  await trial.loadRepeatedly(script, await trial.startMember(options), { clear })
  await trial.stopAll()
}

async function authRows(trial) {
  const token = `jwt,sign-method=RS256,priv-key=${createCertificates().key}`
  await loadMember(trial, 'jwt', { flags: [`--auth-token=${token}`, '--bcrypt-cost=4'] })
  await loadMember(trial, 'auth')
}

/** At any log level, etcd prints an error for each WebSocket that its client closes. */
const httpRows = (trial) =>
  loadMember(trial, 'http', { stderr: trial.isEtcd ? 'ignore' : 'inherit' })

async function v2Rows(trial) {
  await loadMember(trial, 'v2', { flags: ['--enable-v2'], clear: 'v2-clear' })
  await v2ProxyRows(trial)
}

export const GROUPS = {
  kv: { run: (trial) => loadMember(trial, 'kv') },
  lease: { run: (trial) => loadMember(trial, 'lease') },
  watch: { run: (trial) => loadMember(trial, 'watch') },
  lock: { run: (trial) => loadMember(trial, 'lock') },
  auth: { run: authRows },
  cluster: { run: clusterRows },
  http: { run: httpRows },
  v2: { run: v2Rows, peer: V2_PEER },
  proxy: { run: proxyRows },
  etcdctl: { run: etcdctlRows },
  'node-client': { run: nodeClientRows },
  '500-mb': { run: (trial) => storeRows(trial, { keys: 50_000, bytes: 10_000 }) },
  'million-keys': { run: (trial) => storeRows(trial, { keys: 1_000_000, bytes: 64 }) },
}
