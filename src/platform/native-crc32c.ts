import { createRequire } from 'node:module'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { type NativeCrc32c, useNativeCrc32c } from '../base/bytes/crc32c.js'

/** Worker threads run from data: URLs, so they resolve packages from their parent's location. */
const LOCATION_KEY = 'etcd-server:location'

/**
 * Makes `crc32c` use the CPU's CRC instruction for large inputs. Call at the start of each program
 * and of each worker thread that computes checksums. The addon is loaded at the first large input.
 */
export function installNativeCrc32c(): void {
  const location = (getEnvironmentData(LOCATION_KEY) as string | undefined) ?? import.meta.url
  setEnvironmentData(LOCATION_KEY, location)
  useNativeCrc32c(() => loadNativeCrc32c(location))
}

/** The addon that resolves from the file URL `location`, or undefined if it cannot be loaded. */
export function loadNativeCrc32c(location: string): NativeCrc32c | undefined {
  try {
    return (createRequire(location)('@node-rs/crc32') as { crc32c: NativeCrc32c }).crc32c
  } catch {
    // The binary is an optional dependency, and some platforms have none.
    return undefined
  }
}
