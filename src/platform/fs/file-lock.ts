import { spawnSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import type { LockOutcome } from '../../ports/disk.js'
import { IS_LINUX, IS_WINDOWS } from '../operating-system.js'
import { isWrittenByOthers } from './file-writers.js'
import { lockOnWindows, unlockOnWindows } from './windows-lock.js'

/** The exit status that we request for "lock is held". The tools use it for nothing else. */
const HELD_STATUS = 109

/**
 * A Perl script that takes both kinds of lock on descriptor 3, as `lockWithFlock` does. It calls
 * F_OFD_SETLK (37) with F_WRLCK (1) on the whole file, using the 64-bit Linux layout of struct
 * flock. Exits with HELD_STATUS if another open file has a lock, and with 3 on any other failure.
 */
const BOTH_LOCKS = `
  open(my $file, "+<&=3") or exit 3;
  exit ${HELD_STATUS} if !flock($file, 2 + 4) && $!{EWOULDBLOCK};
  my $lock = pack("s s x4 q q i x4", 1, 0, 0, 0, 0);
  exit 0 if fcntl($file, 37, $lock);
  flock($file, 8);
  exit 0 if fcntl($file, 37, $lock);
  exit(($!{EAGAIN} || $!{EACCES}) ? ${HELD_STATUS} : 3);
`

/** The same for flock(2) alone. The argument is LOCK_SH (1) or LOCK_EX (2); LOCK_NB is 4. */
const FLOCK = `
  open(my $file, "<&=3") or exit 3;
  exit 0 if flock($file, $ARGV[0] + 4);
  exit($!{EWOULDBLOCK} ? ${HELD_STATUS} : 3);
`
/** macOS has no flock program, but it has Perl here, whatever PATH is. */
const SYSTEM_PERL = '/usr/bin/perl'

/** The program's exit status; null if it is not installed. */
function run(command: string, args: readonly string[], descriptor: number): number | null {
  return spawnSync(command, args, { stdio: ['ignore', 'ignore', 'ignore', descriptor] }).status
}

function outcomeOf(status: number | null, heldStatus: number): LockOutcome {
  if (status === 0) return 'locked'
  return status === heldStatus ? 'held' : 'unsupported'
}

/**
 * Whether flock's status 1 means "lock is held" rather than a usage or other error. Tested by
 * taking a shared lock on a file that nobody locks: the Node.js executable.
 */
function isFlockWorking(): boolean {
  const descriptor = openSync(process.execPath, 'r')
  try {
    return flockDescriptor(descriptor, 'shared') === 'locked'
  } finally {
    closeSync(descriptor)
  }
}

/** Takes flock(2), and also the OFD lock if the program is from util-linux 2.41 or later. */
function lockWithFlock(descriptor: number): LockOutcome {
  const outcome = flockDescriptor(descriptor, 'exclusive')
  if (outcome === 'held') return isFlockWorking() ? 'held' : 'unsupported'
  const args = ['--fcntl', '-n', '-E', String(HELD_STATUS), '3']
  const lockOfd = (): LockOutcome => outcomeOf(run('flock', args, descriptor), HELD_STATUS)
  const ofdOutcome = lockOfd()
  if (ofdOutcome !== 'held') return ofdOutcome === 'locked' ? 'locked' : outcome
  // On a network file system the two kinds may conflict, and then one is enough.
  run('flock', ['-u', '3'], descriptor)
  return lockOfd()
}

/**
 * Locks an open file without blocking. Node.js has no API for this, so a child process inherits the
 * descriptor and locks the open file description. The lock outlives the child. Takes 2 to 3 ms.
 * Linux has two kinds of lock that ignore each other, so both are taken: the open file description
 * (OFD) lock that etcd respects, and flock(2), which is all that an older flock or BusyBox's can
 * take. Without Perl and flock, /proc is searched for another process that has the file open for
 * writing. Without /proc the outcome is `unsupported`. On macOS the lock is flock(2), as in etcd.
 * Close the file with `closeAndUnlock`.
 */
export function lockDescriptor(descriptor: number): LockOutcome {
  if (IS_WINDOWS) return lockOnWindows(descriptor)
  if (!IS_LINUX) return flockDescriptor(descriptor, 'exclusive')
  let outcome = outcomeOf(run('perl', ['-MErrno', '-e', BOTH_LOCKS], descriptor), HELD_STATUS)
  if (outcome === 'unsupported') outcome = lockWithFlock(descriptor)
  if (outcome !== 'unsupported') return outcome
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
  if (IS_LINUX) return outcomeOf(run('flock', [flag, '-n', '3'], descriptor), 1)
  return outcomeOf(run(SYSTEM_PERL, ['-MErrno', '-e', FLOCK, operation], descriptor), HELD_STATUS)
}
