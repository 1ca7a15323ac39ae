import type { Command } from '../command-line/command.js'
import { switchFlag } from '../command-line/flag.js'
import { withHelp } from '../command-line/parse.js'
import { alarmCommand } from './commands/alarm.js'
import { authCommand } from './commands/auth.js'
import { captureCommand, replayCommand } from './commands/capture.js'
import { checkCommand } from './commands/check.js'
import { compactionCommand } from './commands/compaction.js'
import { completionCommands } from './commands/completion.js'
import { defragCommand } from './commands/defrag.js'
import { delCommand } from './commands/del.js'
import { doctorCommand } from './commands/doctor.js'
import { downgradeCommand } from './commands/downgrade.js'
import { electCommand } from './commands/elect.js'
import { endpointCommand } from './commands/endpoint.js'
import { getCommand } from './commands/get.js'
import { leaseCommand } from './commands/lease.js'
import { lockCommand } from './commands/lock.js'
import { makeMirrorCommand } from './commands/make-mirror.js'
import { memberCommand } from './commands/member.js'
import { moveLeaderCommand } from './commands/move-leader.js'
import { optionsCommand } from './commands/options.js'
import { putCommand } from './commands/put.js'
import { roleCommand } from './commands/role.js'
import { shellCommand } from './commands/shell.js'
import { snapshotCommand } from './commands/snapshot.js'
import { tenantCommand } from './commands/tenant.js'
import { topCommand } from './commands/top.js'
import { txnCommand } from './commands/txn.js'
import { userCommand } from './commands/user.js'
import { versionCommand } from './commands/version.js'
import { watchCommand } from './commands/watch.js'
import { GLOBAL_FLAGS } from './global-flags.js'
import { OWN_COMMANDS } from './own-commands.js'
import { type RunOptions, runCommandLine } from './run.js'
import type { Run } from './session.js'

const groups = {
  'Key-value commands': ['compaction', 'del', 'get', 'lease', 'put', 'txn', 'watch'],
  'Cluster maintenance commands': [
    ...['alarm', 'defrag', 'downgrade', 'endpoint', 'member', 'move-leader', 'snapshot'],
  ],
  'Concurrency commands': ['elect', 'lock'],
  'Authentication commands': ['auth', 'role', 'user'],
  'Utility commands': ['check', 'completion', 'help', 'make-mirror', 'options', 'version'],
  [OWN_COMMANDS]: ['capture', 'doctor', 'replay', 'shell', 'tenant', 'top'],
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
    captureCommand,
    replayCommand,
    doctorCommand,
    shellCommand,
  ],
})

/** Runs one command line of the v3 API and returns its exit code. */
export const runEtcdctl = (words: readonly string[], options: RunOptions): Promise<number> =>
  runCommandLine(etcdctl, words, options)
