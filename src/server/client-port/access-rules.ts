import type { ServerConfig } from '../../config/server-config.js'
import { AccessControl, type AccessRules } from '../../net/http1/access-control.js'
import type { Log } from '../../ports/log.js'

export type AccessConfig = Pick<
  ServerConfig,
  'advertiseClientUrls' | 'initialAdvertisePeerUrls' | 'clientTls' | 'corsOrigins' | 'hostWhitelist'
>

/** The rules for web pages. As in etcd, a trusted CA file alone requires certificates. */
export const pageRulesOf = (config: AccessConfig): AccessRules => ({
  corsOrigins: config.corsOrigins,
  ownHosts: [
    ...[...config.advertiseClientUrls, ...config.initialAdvertisePeerUrls].map(({ host }) => host),
    ...config.hostWhitelist,
  ],
  requiresCertificates: config.clientTls.certAuth || config.clientTls.trustedCaFile !== '',
})

/** The access step of a member's client port, where `--host-whitelist` binds every client. */
export const clientAccess = (config: AccessConfig, log: Log): AccessControl =>
  new AccessControl({ ...pageRulesOf(config), hostWhitelist: config.hostWhitelist }, log)
