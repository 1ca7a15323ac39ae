/** Serves the web console's static files. */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import {
  type HeaderList,
  sendEmptyResponse,
  sendMethodNotAllowed,
  sendResponse,
  sendTextResponse,
} from '../../net/http1/response/send.js'

/** The files below `/console/` and their content types. */
const TYPES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'console.js': 'text/javascript; charset=utf-8',
  'editor.js': 'text/javascript; charset=utf-8',
  'plot.js': 'text/javascript; charset=utf-8',
}
const INDEX_FILE = 'index.html'

/** The console's build directory, relative to the bundle, the compiled module and the source. */
const DIRECTORIES = [
  ['..', 'console'],
  ['..', '..', 'console'],
  ['..', '..', '..', 'dist', 'console'],
].map((steps) => join(import.meta.dirname, ...steps))

const digestOf = (content: string | Uint8Array, encoding: 'base64' | 'base64url'): string =>
  createHash('sha256').update(content).digest(encoding)

/**
 * Security headers: the page runs only its own script, calls only this member, and cannot be
 * framed. This prevents script and style injection through keys or values, and clickjacking.
 */
function securityHeaders(styles: readonly string[]): HeaderList {
  const policy = [
    "default-src 'none'; script-src 'self'; connect-src 'self'",
    `style-src ${styles.map((style) => `'sha256-${digestOf(style, 'base64')}'`).join(' ') || "'none'"}`,
    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  ]
  return [
    ['Content-Security-Policy', policy.join('; ')],
    ['X-Frame-Options', 'DENY'],
    ['X-Content-Type-Options', 'nosniff'],
    ['Referrer-Policy', 'no-referrer'],
  ].flat()
}

/** The contents of the page's inline style elements. */
const stylesIn = (page: string): string[] =>
  Array.from(page.matchAll(/<style>(.*?)<\/style>/gs), ([, style = '']) => style)

interface PageFile {
  readonly headers: HeaderList
  readonly etag: string
  readonly bytes: Uint8Array
  readonly gzipped: Uint8Array
}

export class ConsolePage {
  readonly #directory: string | undefined
  /** Cached on first request, so a package update takes effect after a restart. */
  readonly #files = new Map<string, PageFile>()

  constructor(directory = DIRECTORIES.find((path) => existsSync(join(path, INDEX_FILE)))) {
    this.#directory = directory
  }

  /** Serves the request for `name`, the part of the URL after `/console/`. */
  handle(name: string, request: IncomingMessage, response: ServerResponse): void {
    const file = this.#file(name === '' ? INDEX_FILE : name)
    if (file === undefined) {
      sendTextResponse(response, 404, [], '404 page not found')
      return
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      sendMethodNotAllowed(response, [], 'GET, HEAD')
      return
    }
    const { headers } = file
    const { 'if-none-match': known = '', 'accept-encoding': encodings = '' } = request.headers
    if (known.includes(file.etag)) {
      sendEmptyResponse(response, 304, headers)
    } else if (/\bgzip\b/.test(String(encodings))) {
      sendResponse(response, 200, [...headers, 'Content-Encoding', 'gzip'], file.gzipped)
    } else sendResponse(response, 200, headers, file.bytes)
  }

  #file(name: string): PageFile | undefined {
    const type = Object.hasOwn(TYPES, name) ? TYPES[name] : undefined
    if (type === undefined || this.#directory === undefined) return undefined
    const read = this.#files.get(name)
    if (read !== undefined) return read
    const path = join(this.#directory, name)
    if (!existsSync(path)) return undefined
    const bytes = readFileSync(path)
    const etag = `"${digestOf(bytes, 'base64url').slice(0, 22)}"`
    const styles = name === INDEX_FILE ? stylesIn(bytes.toString()) : []
    const caching = ['Cache-Control', 'no-cache', 'ETag', etag, 'Vary', 'Accept-Encoding']
    const file = {
      headers: ['Content-Type', type, ...caching, ...securityHeaders(styles)],
      etag,
      bytes,
      gzipped: gzipSync(bytes),
    }
    this.#files.set(name, file)
    return file
  }
}
