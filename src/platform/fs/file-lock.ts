import { spawnSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import type { LockOutcome } from '../../ports/disk.js'
import { IS_LINUX, IS_WINDOWS } from '../operating-system.js'
import { isWrittenByOthers } from './file-writers.js'
import { lockOnWindows, unlockOnWindows } from './windows-lock.js'

/** The exit status that we request for "lock is held". The tools use it for nothing else. */
const HELD_STATUS = 109

/**
 * A Perl script that calls F_OFD_SETLK (37) with F_WRLCK (1) on all of descriptor 3, using the
 * 64-bit Linux layout of struct flock. Exits with HELD_STATUS if another open file has the lock,
 * and with 3 on any other failure.
 */
const OFD_LOCK = `
  open(my $file, "+<&=3") or exit 3;
  my $lock = pack("s s x4 q q i x4", 1, 0, 0, 0, 0);
  exit 0 if fcntl($file, 37, $lock);
  exit(($!{EAGAIN} || $!{EACCES}) ? ${HELD_STATUS} : 3);
`

/** The same for flock(2). The argument is LOCK_SH (1) or LOCK_EX (2); LOCK_NB is 4. */
const FLOCK = `
  open(my $file, "<&=3") or exit 3;
  exit 0 if flock($file, $ARGV[0] + 4);
  exit($!{EWOULDBLOCK} ? ${HELD_STATUS} : 3);
`
/** macOS has no flock program, but it has Perl here, whatever PATH is. */
const SYSTEM_PERL = '/usr/bin/perl'

interface Tool {
  readonly command: string
  readonly args: readonly string[]
  readonly heldStatus: number
}

/**
 * Ways to lock on Linux, best first. etcd uses open-file-description locks, so it sees only the
 * first two. The last is for BusyBox, whose flock has no option for the exit status.
 */
const TOOLS: readonly Tool[] = [
  {
    command: 'flock',
    args: ['--fcntl', '-n', '-E', String(HELD_STATUS), '3'],
    heldStatus: HELD_STATUS,
  },
  { command: 'perl', args: ['-MErrno', '-e', OFD_LOCK], heldStatus: HELD_STATUS },
  { command: 'flock', args: ['-n', '-E', String(HELD_STATUS), '3'], heldStatus: HELD_STATUS },
  { command: 'flock', args: ['-n', '3'], heldStatus: 1 },
]

/** Index of the first tool to try; the earlier ones did not work on this machine. */
let firstTool = 0

function run({ command, args }: Pick<Tool, 'command' | 'args'>, descriptor: number) {
  return spawnSync(command, args, { stdio: ['ignore', 'ignore', 'ignore', descriptor] })
}

/**
 * Whether the tool's status 1 means "lock is held" rather than a usage or other error. Tested by
 * taking a shared lock on a file that nobody locks: the Node.js executable.
 */
function canLock({ command }: Tool): boolean {
  const descriptor = openSync(process.execPath, 'r')
  try {
    return run({ command, args: ['-s', '-n', '3'] }, descriptor).status === 0
  } finally {
    closeSync(descriptor)
  }
}

/**
 * Locks an open file without blocking. Node.js has no API for this, so a child process inherits the
 * descriptor and locks the open file description. The lock outlives the child. Takes 2 to 3 ms.
 * Perl and util-linux flock 2.41 or later can take the kind of lock that etcd respects. An older
 * flock, or BusyBox's, still excludes other instances of this server. Without any of them, /proc is
 * searched for another process that has the file open for writing. Without /proc the outcome is
 * `unsupported`. On macOS the lock is flock(2), as in etcd. Close the file with `closeAndUnlock`.
 */
export function lockDescriptor(descriptor: number): LockOutcome {
  if (IS_WINDOWS) return lockOnWindows(descriptor)
  if (!IS_LINUX) return flockDescriptor(descriptor, 'exclusive')
  for (let at = firstTool; at < TOOLS.length; at++) {
    const tool = TOOLS[at] as Tool
    const { status, error } = run(tool, descriptor)
    if (status === 0) return 'locked'
    if (status === tool.heldStatus && (status !== 1 || canLock(tool))) return 'held'
    // An installed tool that fails will always fail; a missing one may appear in PATH later.
    if (error === undefined && at === firstTool) firstTool = at + 1
  }
  const isWritten = isWrittenByOthers(descriptor)
  if (isWritten === undefined) return 'unsupported'
  return isWritten ? 'held' : 'locked'
}

/** Closes a file, which releases the lock of `lockDescriptor`. */
export function closeAndUnlock(descriptor: number): void {
  if (IS_WINDOWS) unlockOnWindows(descriptor)
  closeSync(descriptor)
}

/** Calls flock(2) through a child process, without blocking. Closing the file releases the lock. */
export function flockDescriptor(descriptor: number, kind: 'shared' | 'exclusive'): LockOutcome {
  if (IS_WINDOWS) return 'unsupported'
  const [flag, operation] = kind === 'shared' ? ['-s', '1'] : ['-x', '2']
  const tool: Tool = IS_LINUX
    ? { command: 'flock', args: [flag, '-n', '3'], heldStatus: 1 }
    : { command: SYSTEM_PERL, args: ['-MErrno', '-e', FLOCK, operation], heldStatus: HELD_STATUS }
  const { status } = run(tool, descriptor)
  if (status === 0) return 'locked'
  return status === tool.heldStatus ? 'held' : 'unsupported'
}
