/** `/debug/pprof/`: profiles that `go tool pprof` reads. */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { failureText } from '../../base/failure-text.js'
import {
  type HeaderList,
  sendResponse,
  sendTextResponse,
  TEXT_TYPE,
} from '../../net/http1/response/send.js'
import { publishedCommandLine } from '../../platform/process/command-line.js'
import { ProcessProfiler } from '../../platform/process/profiler.js'
import { cpuProfile, heapProfile } from './pprof-profile.js'

const PREFIX = '/debug/pprof'
const DEFAULT_SECONDS = 30
const SECONDS_MAX = 3600

/** Go profiles that V8 cannot provide, with an alternative where there is one. */
const MISSING: Readonly<Record<string, string>> = {
  allocs: 'V8 does not record freed allocations; see heap',
  block: 'JavaScript does not block on locks; see nodejs_eventloop_lag_seconds in /metrics',
  goroutine: 'Node.js has no goroutines; see nodejs_active_resources in /metrics',
  mutex: 'JavaScript has no mutexes',
  threadcreate: 'Node.js does not record thread creation; see go_threads in /metrics',
  trace: 'start the process with `node --trace-event-categories v8,node`',
}

const INDEX = `<html><head><title>/debug/pprof/</title></head><body>
<p>Profiles for <code>go tool pprof http://HOST/debug/pprof/NAME</code>:</p>
<ul>
<li><a href="profile?seconds=30">profile</a>: where the main thread spends its time</li>
<li><a href="heap">heap</a>: live allocations, sampled since startup</li>
<li><a href="cmdline">cmdline</a>: the command line</li>
</ul></body></html>
`

let profiler: Promise<ProcessProfiler> | undefined

export const isProfilePath = (path: string): boolean =>
  path === PREFIX || path.startsWith(`${PREFIX}/`)

/** Starts sampling allocations. */
export function startProfiling(): void {
  profiler ??= ProcessProfiler.start()
}

function profileHeaders(name: string): HeaderList {
  const disposition = ['Content-Disposition', `attachment; filename="${name}"`]
  return ['Content-Type', 'application/octet-stream', ...disposition]
}

/** Registers the endpoints with fastify. */
export function registerProfileRoutes(app: FastifyInstance): void {
  startProfiling()
  const serve = async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
    reply.hijack()
    try {
      await serveProfile(request.raw, reply.raw)
    } catch (error) {
      sendTextResponse(reply.raw, 500, [], failureText(error))
    }
  }
  app.get(PREFIX, serve)
  app.get(`${PREFIX}/*`, serve)
}

/** Serves a request for a path below `/debug/pprof`. */
export async function serveProfile(
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://unused')
  const name = url.pathname.slice(PREFIX.length + 1)
  startProfiling()
  const source = await profiler
  if (source === undefined) return
  switch (name) {
    case '':
      sendResponse(response, 200, ['Content-Type', 'text/html; charset=utf-8'], INDEX)
      return
    case 'cmdline':
      sendResponse(response, 200, ['Content-Type', TEXT_TYPE], publishedCommandLine().join('\0'))
      return
    case 'heap':
      sendResponse(response, 200, profileHeaders(name), heapProfile(await source.heap()))
      return
    case 'profile': {
      const requested = Number(url.searchParams.get('seconds'))
      const seconds = requested > 0 ? Math.min(requested, SECONDS_MAX) : DEFAULT_SECONDS
      const hangUp = new AbortController()
      response.once('close', () => hangUp.abort())
      const profile = await source.cpu(seconds * 1000, hangUp.signal)
      if (profile !== undefined) {
        sendResponse(response, 200, profileHeaders(name), cpuProfile(profile))
        return
      }
      const text = 'Could not enable CPU profiling: cpu profiling already in use'
      sendTextResponse(response, 500, [], text)
      return
    }
    default:
      sendTextResponse(response, 404, [], `${name}: ${MISSING[name] ?? 'Unknown profile'}`)
  }
}
