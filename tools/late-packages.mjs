/**
 * Leaves out of the bundle what its packages load at once and a member does not use. In the place of each stands an object
 * that loads it from where it is installed when one of its fields is read.
 */

/** By the package that asks, as it spells them. */
const LATE = {
  fastify: ['semver', '@fastify/proxy-addr', 'node:http2', 'node:https'],
  pino: ['thread-stream'],
  'prom-client': ['./lib/summary', './lib/pushgateway', './lib/cluster'],
}
const STAND_IN = '\0late:'
const PACKAGE = /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//

/** A plugin of the bundler. */
export function latePackages() {
  return {
    name: 'late-packages',
    resolveId(id, importer) {
      if (importer?.startsWith(STAND_IN)) return { id, external: true }
      const [, name = ''] = PACKAGE.exec(importer ?? '') ?? []
      if (LATE[name]?.includes(id) !== true) return null
      return `${STAND_IN}${id.replace(/^\./, name)}`
    },
    load(id) {
      if (!id.startsWith(STAND_IN)) return null
      const required = `require(${JSON.stringify(id.slice(STAND_IN.length))})`
      return `module.exports = new Proxy({}, { get: (_target, name) => ${required}[name] })`
    },
  }
}
