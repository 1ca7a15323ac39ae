import { durationFlag, type Flag, switchFlag, textFlag } from '../../../cli/flag.js'
import { authCommand, roleCommand, userCommand } from './auth-commands.js'
import { backupCommand } from './backup-command.js'
import type { V2Command } from './command.js'
import { HELP_FLAG, VERSION_FLAG } from './help-text.js'
import { importCommand } from './import-command.js'
import { makeCommands } from './key-commands.js'
import { clusterHealthCommand, memberCommand } from './member-commands.js'
import { watchCommands } from './watch-commands.js'

const DEPRECATED = 'DEPRECATED - "--endpoints" should be used instead'

/** The global flags, which precede the command name. */
export const GLOBAL_FLAGS: readonly Flag[] = [
  switchFlag('debug', 'output cURL commands which can be used to reproduce the request'),
  switchFlag('no-sync', "don't synchronize cluster information before sending request"),
  textFlag(
    'output, o',
    'output response in the given format (`simple`, `extended` or `json`)',
    'simple',
  ),
  textFlag('discovery-srv, D', 'domain name to query for SRV records describing cluster endpoints'),
  switchFlag('insecure-discovery', 'accept insecure SRV records describing cluster endpoints'),
  textFlag('peers, C', DEPRECATED),
  textFlag('endpoint', DEPRECATED),
  textFlag(
    'endpoints',
    'a comma-delimited list of machine addresses in the cluster ' +
      '(default: "http://127.0.0.1:2379,http://127.0.0.1:4001")',
  ),
  textFlag('cert-file', 'identify HTTPS client using this SSL certificate file'),
  textFlag('key-file', 'identify HTTPS client using this SSL key file'),
  textFlag('ca-file', 'verify certificates of HTTPS-enabled servers using this CA bundle'),
  textFlag('username, u', 'provide username[:password] and prompt if password is not supplied.'),
  durationFlag('timeout', 'connection timeout per request', '2s'),
  durationFlag('total-timeout', 'timeout for the command execution (except watch)', '5s'),
  HELP_FLAG,
  VERSION_FLAG,
]

/** `etcdctl` of the v2 API. */
export const etcdctlV2: V2Command = {
  use: 'etcdctl',
  short: 'A simple command line client for etcd.',
  commands: [
    backupCommand,
    clusterHealthCommand,
    ...makeCommands,
    ...watchCommands,
    memberCommand,
    userCommand,
    roleCommand,
    authCommand,
    importCommand,
  ],
}
