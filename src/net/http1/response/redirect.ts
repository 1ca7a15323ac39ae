/** The redirect to the clean form of a path, which Go's mux sends before any handler runs. */
import type { ServerResponse } from 'node:http'
import { cleanMuxPath, formatTarget, parseTarget, type Target } from '../request/go-path.js'
import { type HeaderList, sendResponse } from './send.js'

/** 307 preserves the method and body; 301 would turn a POST into a GET. */
export const REDIRECT_STATUS = 307

export interface Redirect {
  /**
   * A path on the same host. It starts with a single slash and has no backslash: browsers read a
   * backslash as a second slash, and the next segment as a host.
   */
  readonly location: string
  /** `undefined` if the response has no Content-Type. */
  readonly contentType: string | undefined
  readonly page: string
}

const HTML: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&#34;',
  "'": '&#39;',
}

/** The HTML body of a redirect to `location`, as Go's server writes it for GET. */
export function redirectPage(location: string): string {
  const shown = location.replace(/[&<>"']/g, (found) => HTML[found] ?? found)
  return `<a href="${shown}">Temporary Redirect</a>.\n\n`
}

/** The redirect that a request needs; `undefined` if its path is already clean. */
export function redirectToClean(method: string | undefined, target: Target): Redirect | undefined {
  const path = cleanMuxPath(target.path)
  if (path === target.path || method === 'CONNECT') return undefined
  return redirectTo(method, formatTarget({ ...target, path }))
}

/** A redirect as Go's server sends it: only GET gets an HTML body. */
export function redirectTo(method: string | undefined, location: string): Redirect {
  const isRead = method === 'GET' || method === 'HEAD'
  return {
    location,
    contentType: isRead ? 'text/html; charset=utf-8' : undefined,
    page: method === 'GET' ? redirectPage(location) : '',
  }
}

/** `redirectToClean` for a raw request target. A malformed target and `*` are not redirected. */
export function redirectOfUrl(method: string | undefined, url: string): Redirect | undefined {
  const target = url === '*' ? undefined : parseTarget(url)
  return target === undefined ? undefined : redirectToClean(method, target)
}

export function sendRedirectResponse(
  response: ServerResponse,
  headers: HeaderList,
  { location, contentType, page }: Redirect,
): void {
  const type = contentType === undefined ? [] : ['Content-Type', contentType]
  sendResponse(response, REDIRECT_STATUS, [...headers, ...type, 'Location', location], page)
}
