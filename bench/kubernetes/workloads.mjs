/** The bursts of the Kubernetes benchmark, in the order in which they run. Each one takes a client of the API. */
import { randomBytes } from 'node:crypto'
import { sleep } from '../lib/servers.mjs'

export const NAMESPACE = '/api/v1/namespaces/default'
const CLIENTS = 8
const SECRETS = 240
const SECRET_BYTES = 496_000
const EVENTS = 1500
/** Within this time after a load, a member has finished its background work. */
const SETTLE_MS = 15_000
const IDLE_MS = 60_000

/** Calls `task` with each number below `count`, from several concurrent clients. */
export async function repeat(count, task) {
  let next = 0
  const client = async () => {
    while (next < count) await task(next++)
  }
  await Promise.all(Array.from({ length: CLIENTS }, client))
}

/** Random data does not compress, like Helm's gzipped releases or encrypted Secrets. */
const secret = (number) => ({
  metadata: { name: `secret-${number}` },
  data: { release: randomBytes(SECRET_BYTES).toString('base64') },
})

export const event = (number) => ({
  metadata: { name: `event-${number}` },
  involvedObject: { kind: 'Pod', namespace: 'default', name: `pod-${number}` },
  type: 'Normal',
  reason: 'Scheduled',
  message: `Successfully assigned default/pod-${number} to node-${number % 10}`,
})

async function listInPages(api, resource, limit) {
  let token = ''
  do {
    const page = await api('GET', `${NAMESPACE}/${resource}?limit=${limit}&continue=${token}`)
    token = JSON.parse(page).metadata.continue
  } while (token)
}

async function lists(api) {
  for (let round = 0; round < 3; round++) await listInPages(api, 'secrets', 20)
  for (let round = 0; round < 10; round++) await listInPages(api, 'events', 100)
  // The API server responds from its cache, after it has asked etcd for the current revision.
  await repeat(200, () => api('GET', `${NAMESPACE}/configmaps`))
}

/** Deletes what the bursts have created, so that they can run again. */
export async function clear(api) {
  for (const resource of ['events', 'secrets']) await api('DELETE', `${NAMESPACE}/${resource}`)
}

export const WORKLOADS = [
  {
    name: 'Create events',
    run: (api) => repeat(EVENTS, (number) => api('POST', `${NAMESPACE}/events`, event(number))),
  },
  // Before the Secrets, so that the daily checksum scrub has almost nothing to read.
  { name: 'Idle for 60 s', delayMs: SETTLE_MS, run: () => sleep(IDLE_MS), isIdle: true },
  {
    name: 'Create Secrets',
    run: (api) => repeat(SECRETS, (number) => api('POST', `${NAMESPACE}/secrets`, secret(number))),
  },
  {
    name: 'Update Secrets',
    run: (api) =>
      repeat(SECRETS, (number) =>
        api('PUT', `${NAMESPACE}/secrets/secret-${number}`, secret(number)),
      ),
  },
  { name: 'Lists', run: lists },
  { name: 'First 15 s after the load', run: () => sleep(SETTLE_MS), isIdle: true },
]
