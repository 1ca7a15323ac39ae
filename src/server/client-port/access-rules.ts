import type { ServerConfig } from '../../config/server-config.js'
import { AccessControl, type AccessRules } from '../../net/http1/access-control.js'
import type { Log } from '../../ports/log.js'

export type AccessConfig = Pick<ServerConfig, 'clientTls' | 'corsOrigins' | 'hostWhitelist'>

/** The rules of the client URLs. As in etcd, a trusted CA file alone requires certificates. */
export const accessRulesOf = (config: AccessConfig): AccessRules => ({
  corsOrigins: config.corsOrigins,
  hostWhitelist: config.hostWhitelist,
  requiresCertificates: config.clientTls.certAuth || config.clientTls.trustedCaFile !== '',
})

/** The access step of a member's client port. */
export const clientAccess = (config: AccessConfig, log: Log): AccessControl =>
  new AccessControl(accessRulesOf(config), (host) =>
    log.warn('rejecting HTTP request to prevent DNS rebinding attacks', { host }),
  )
