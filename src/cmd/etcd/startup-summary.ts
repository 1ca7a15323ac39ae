import { writeSync } from 'node:fs'
import { resolve } from 'node:path'
import { isatty } from 'node:tty'
import { visibleText } from '../../base/format/visible-text.js'
import type { ServerConfig } from '../../config/server-config.js'

const STDERR = 2
const ANY_ADDRESS = /\/\/(?:0\.0\.0\.0|\[::\])(?=:)/

type Settings = Pick<ServerConfig, 'dataDir' | 'enableConsole' | 'listenClientHttpUrls'>

/** Where to reach a member that has started. `clientUrls` are its advertised URLs. */
export function startupSummary(config: Settings, clientUrls: readonly string[]): string {
  // With --listen-client-http-urls, the other client URLs serve only gRPC.
  const httpUrls = config.listenClientHttpUrls.map(({ text }) => text)
  const consoleUrl = (httpUrls.length > 0 ? httpUrls : clientUrls)
    .find((url) => url.startsWith('http'))
    ?.replace(ANY_ADDRESS, '//localhost')
  const hasConsole = config.enableConsole && consoleUrl !== undefined
  const lines = [
    'etcd is ready. Press Ctrl-C to stop it.',
    `  Client URL:      ${clientUrls.join(', ')}`,
    ...(hasConsole ? [`  Console:         ${consoleUrl}/console/`] : []),
    `  Data directory:  ${resolve(config.dataDir)}`,
  ]
  return `\n${lines.map(visibleText).join('\n')}\n\n`
}

/** Prints the summary if standard error is a terminal. Log collectors expect only log records. */
export function printStartupSummary(config: Settings, clientUrls: readonly string[]): void {
  if (!isatty(STDERR)) return
  try {
    writeSync(STDERR, startupSummary(config, clientUrls))
  } catch {
    // The terminal was closed, which must not stop the member.
  }
}
