/**
 * Registers a service while it is healthy: `node register.mjs SERVICE URL`.
 *
 * Clients find the URL under services/SERVICE/. The key is deleted on a signal, and expires if this
 * program dies.
 */
import { main, pause, retry, stopping, usage, withLease } from './support/program.mjs'

const CHECK_INTERVAL_MS = 1000
const CHECK_TIMEOUT_MS = 5000

const [service, url] = process.argv.slice(2)
if (!URL.canParse(url) || !/^https?:/.test(url)) usage('node register.mjs SERVICE http://HOST:PORT')
const key = `services/${service}/${new URL(url).host}`

async function isHealthy() {
  const check = new AbortController()
  const cancel = () => check.abort()
  const timeout = setTimeout(cancel, CHECK_TIMEOUT_MS)
  stopping.addEventListener('abort', cancel)
  try {
    const response = await fetch(url, { signal: check.signal })
    await response.body?.cancel()
    return response.ok
  } catch {
    return false
  } finally {
    clearTimeout(timeout)
    stopping.removeEventListener('abort', cancel)
  }
}

await main(async (etcd) => {
  while (!stopping.aborted) {
    if (await isHealthy()) {
      // Revoking the lease deletes the key.
      await withLease(etcd, async (lease, signal) => {
        await retry(() => etcd.put(key, url, { lease, signal }), signal)
        console.log('registered', key)
        do await pause(CHECK_INTERVAL_MS)
        while (!signal.aborted && (await isHealthy()))
        console.log('removing', key)
      })
    }
    await pause(CHECK_INTERVAL_MS)
  }
})
