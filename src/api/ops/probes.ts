/** The responses of `/health`, `/livez` and `/readyz`, for the fast path and for the router. */
import type { GetRoutes, TextResponse } from '../../net/http1/fast-path/routes.js'
import { ERROR_TEXT_HEADERS, type HeaderList, TEXT_TYPE } from '../../net/http1/response/send.js'
import {
  checkHealth,
  type HealthSource,
  LIVEZ_CHECKS,
  readyzChecks,
  runChecks,
} from './health-checks.js'

const HEALTHY_HEADERS: HeaderList = ['Content-Type', TEXT_TYPE]

/** The probes by path. Each check of `/livez` and `/readyz` also has a path of its own. */
export function probeRoutes(source: HealthSource): GetRoutes {
  const routes = new Map([['/health', (query: string) => health(source, query)]])
  for (const [endpoint, all] of [
    ['livez', LIVEZ_CHECKS],
    ['readyz', readyzChecks(source)],
  ] as const) {
    const probe = (checks: typeof all, mayExclude: boolean) => async (query: string) => {
      const parameters = new URLSearchParams(query)
      const { isHealthy, text } = await runChecks(source, checks, {
        endpoint,
        excluded: new Set(mayExclude ? parameters.getAll('exclude') : []),
        isVerbose: parameters.has('verbose'),
      })
      return { status: isHealthy ? 200 : 503, headers: ERROR_TEXT_HEADERS, body: text }
    }
    routes.set(`/${endpoint}`, probe(all, true))
    for (const check of all) routes.set(`/${endpoint}/${check.name}`, probe([check], false))
  }
  return routes
}

async function health(source: HealthSource, query: string): Promise<TextResponse> {
  const parameters = new URLSearchParams(query)
  const { isHealthy, reason } = await checkHealth(
    source,
    new Set(parameters.getAll('exclude')),
    parameters.get('serializable') === 'true',
  )
  const body = JSON.stringify({ health: String(isHealthy), reason })
  source.onHealthChecked(isHealthy, body)
  if (isHealthy) return { status: 200, headers: HEALTHY_HEADERS, body }
  return { status: 503, headers: ERROR_TEXT_HEADERS, body: `${body}\n` }
}
