/** Builds certificate chains, and verifies them without a handshake. */
// Node.js 20 loses `tls.createSecureContext` if `toLegacyObject()` runs before node:tls is loaded.
import 'node:tls'
import { parseCertificates } from '../../../src/platform/tls/certificate-file.js'
import { verifyPath } from '../../../src/platform/tls/certificate-path.js'
import { serverNameProblem } from '../../../src/platform/tls/server-name.js'
import { authority, certificate, type Parts, pemOf } from './der-certificates.js'

export interface ChainCase {
  /** In DER, or as a PEM file. */
  readonly anchors: readonly Buffer[] | string
  /** The leaf first. */
  readonly presented: readonly Buffer[]
  /** The name for which a server is verified; '' for a client. */
  readonly host: string
}

export const anchorsPem = ({ anchors }: ChainCase): string =>
  typeof anchors === 'string' ? anchors : pemOf(anchors)

/** A client's chain with these parts: the leaf's, those of any intermediate CAs, and the root's. */
export function chain(leaf: Parts = {}, ...cas: readonly Parts[]): ChainCase {
  const between = cas.slice(0, -1).map((parts, at) => authority(`ca${at}`, `ca${at + 1}`, parts))
  const root = `ca${between.length}`
  return {
    anchors: [authority(root, root, cas.at(-1))],
    presented: [certificate('app', 'ca0', leaf), ...between],
    host: '',
  }
}

export function pathOf(given: ChainCase) {
  const anchors = parseCertificates(anchorsPem(given))
  const usage = given.host === '' ? 'client' : 'server'
  return verifyPath(given.presented, { anchors, usage, nowMs: Date.now() })
}

/** Why we reject the chain; '' if it is accepted. */
export function problemOf(given: ChainCase): string {
  const { host } = given
  const outcome = pathOf(given)
  if (outcome.kind !== 'valid') return outcome.reason
  const [leaf] = outcome.chain
  if (host === '' || leaf === undefined) return ''
  return serverNameProblem(host, leaf.x509().toLegacyObject())?.message ?? ''
}
