import type { FastifyInstance } from 'fastify'
import type { OpsSource } from './ops-routes.js'

/** The optional APIs that the member serves. */
interface ServedApis {
  readonly hasGateway: boolean
  readonly hasConsole: boolean
  readonly hasV2: boolean
}

const ENDPOINTS: Readonly<Record<string, string>> = {
  health: 'health status of this member',
  'readyz?verbose': 'result of each readiness check',
  version: 'server version and cluster version',
  metrics: 'Prometheus metrics',
}

/** Nothing in it comes from users, so nothing needs escaping. */
function frontPage(source: OpsSource, { hasGateway, hasV2 }: ServedApis): string {
  const endpoints = {
    ...ENDPOINTS,
    ...(hasGateway && { 'v3/openapi.json': 'the v3 API as JSON over HTTP' }),
    ...(hasV2 && { 'v2/keys': 'the keys of the v2 API' }),
  }
  const links = Object.entries(endpoints).map(
    ([path, meaning]) => `<li><a href="${path}">/${path}</a> ${meaning}</li>`,
  )
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>etcd</title>
<style>
body { font: 1rem/1.6 system-ui, sans-serif; margin: 2rem auto; max-width: 40rem; padding: 0 1rem }
</style>
<h1>etcd</h1>
<p>This is a member of an etcd cluster. It reports itself as etcd ${source.serverVersion};
the cluster's version is ${source.clusterVersion()}.
Programs use it through <code>etcdctl</code> or a client library.</p>
<ul>
${links.join('\n')}
</ul>
`
}

/**
 * Redirects browsers from `/` to the console or, if it is disabled, lists the HTTP endpoints. Other
 * clients get 404, as from etcd.
 */
export function registerFrontPage(app: FastifyInstance, source: OpsSource, apis: ServedApis): void {
  app.get('/', (request, reply) => {
    if (request.headers.accept?.includes('text/html') !== true) return reply.callNotFound()
    reply.header('Vary', 'Accept')
    // Relative, because a reverse proxy may serve the member under a path prefix.
    if (apis.hasConsole) return reply.redirect('console/', 302)
    return reply
      .header('Content-Security-Policy', "default-src 'none'; style-src 'unsafe-inline'")
      .header('X-Content-Type-Options', 'nosniff')
      .type('text/html; charset=utf-8')
      .send(frontPage(source, apis))
  })
}
