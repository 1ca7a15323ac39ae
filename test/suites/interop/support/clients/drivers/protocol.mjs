/** The variables and the output of a driver, as test/suites/interop/clients/delivery/driver.ts describes them. */
import { crc32 } from 'node:zlib'

export const { ENDPOINT, PREFIX, USERNAME, PASSWORD } = process.env
export const REVISION = Number(process.env.REVISION)
export const IS_LIST = process.env.CALL === 'list'
export const IS_LARGE = process.env.LARGE !== ''
export const WANTS_PREVIOUS = process.env.PREVIOUS !== ''

let unwritten = ''

/** The lines of one event-loop iteration share a write. */
export function say(line) {
  if (unwritten === '')
    setImmediate(() => {
      process.stdout.write(unwritten)
      unwritten = ''
    })
  unwritten += `${line}\n`
}

/** Reports an event or a listed key. */
export function show(kind, key, revision, value = '', previous = '') {
  say(`${kind} ${key} ${revision} ${crc32(value)} ${crc32(previous)}`)
}

/** Reports the error that ends a call. */
export const fail = (error) => say(`error ${error}`)
