import type { Command } from '../../cli/command.js'
import { switchFlag } from '../../cli/flag.js'
import { withHelp } from '../../cli/parse.js'
import { authCommand } from './commands/auth/auth.js'
import { roleCommand } from './commands/auth/role.js'
import { userCommand } from './commands/auth/user.js'
import { captureCommand, replayCommand } from './commands/capture/command.js'
import { checkCommand } from './commands/check/command.js'
import { clientsCommand } from './commands/clients/command.js'
import { downgradeCommand } from './commands/cluster/downgrade.js'
import { endpointCommand } from './commands/cluster/endpoint.js'
import { memberCommand } from './commands/cluster/member.js'
import { moveLeaderCommand } from './commands/cluster/move-leader.js'
import { completionCommands } from './commands/completion.js'
import { electCommand } from './commands/concurrency/elect.js'
import { lockCommand } from './commands/concurrency/lock.js'
import { contextCommand } from './commands/context.js'
import { doctorCommand } from './commands/doctor/command.js'
import { applyCommand, exportCommand } from './commands/files/command.js'
import { compactionCommand } from './commands/kv/compaction.js'
import { delCommand } from './commands/kv/del.js'
import { getCommand } from './commands/kv/get.js'
import { leaseCommand } from './commands/kv/lease.js'
import { putCommand } from './commands/kv/put.js'
import { txnCommand } from './commands/kv/txn.js'
import { watchCommand } from './commands/kv/watch.js'
import { alarmCommand } from './commands/maintenance/alarm.js'
import { defragCommand } from './commands/maintenance/defrag.js'
import { snapshotCommand } from './commands/maintenance/snapshot.js'
import { makeMirrorCommand } from './commands/make-mirror/command.js'
import { optionsCommand } from './commands/options.js'
import { OWN_COMMANDS } from './commands/own-commands.js'
import { historyCommand, restoreCommand } from './commands/restore/command.js'
import { shellCommand } from './commands/shell/command.js'
import { tenantCommand } from './commands/tenant/command.js'
import { topCommand } from './commands/top/command.js'
import { versionCommand } from './commands/version.js'
import { GLOBAL_FLAGS } from './session/global-flags.js'
import { type RunOptions, runCommandLine } from './session/run.js'
import type { Run } from './session/session.js'

const groups = {
  'Key-value commands': ['compaction', 'del', 'get', 'lease', 'put', 'txn', 'watch'],
  'Cluster maintenance commands': [
    'alarm',
    'defrag',
    'downgrade',
    'endpoint',
    'member',
    'move-leader',
    'snapshot',
  ],
  'Concurrency commands': ['elect', 'lock'],
  'Authentication commands': ['auth', 'role', 'user'],
  'Utility commands': ['check', 'completion', 'help', 'make-mirror', 'options', 'version'],
  [OWN_COMMANDS]: [
    'apply',
    'capture',
    'clients',
    'context',
    'doctor',
    'export',
    'history',
    'replay',
    'restore',
    'shell',
    'tenant',
    'top',
  ],
}

/** The command tree of `etcdctl`. Suggestions for a mistyped command follow this order. */
export const etcdctl: Command<Run> = withHelp({
  use: 'etcdctl',
  short: 'A simple command line client for etcd3.',
  allowsPrefixMatch: true,
  flags: [{ ...switchFlag('help, h', 'help for etcdctl'), isHidden: true }],
  sharedFlags: GLOBAL_FLAGS,
  hidesSharedFlags: true,
  groups,
  commands: [
    getCommand,
    putCommand,
    delCommand,
    txnCommand,
    compactionCommand,
    alarmCommand,
    defragCommand,
    endpointCommand,
    moveLeaderCommand,
    watchCommand,
    versionCommand,
    leaseCommand,
    memberCommand,
    snapshotCommand,
    makeMirrorCommand,
    lockCommand,
    electCommand,
    authCommand,
    userCommand,
    roleCommand,
    checkCommand,
    ...completionCommands,
    downgradeCommand,
    optionsCommand,
    tenantCommand,
    topCommand,
    clientsCommand,
    captureCommand,
    replayCommand,
    doctorCommand,
    historyCommand,
    restoreCommand,
    exportCommand,
    applyCommand,
    shellCommand,
    contextCommand,
  ],
})

/** Runs one command line of the v3 API and returns its exit code. */
export const runEtcdctl = (words: readonly string[], options: RunOptions): Promise<number> =>
  runCommandLine(etcdctl, words, options)
