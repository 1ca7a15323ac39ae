import { type ChildProcess, type IOType, spawn } from 'node:child_process'
import { accessSync, constants as fileConstants, statSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { systemReason } from '../../../base/system-error.js'
import type { Environment } from './environment.js'
import { type Inheritance, inheritanceOf } from './inheritance.js'
import { stopProcessTree } from './process-tree.js'
import { aborted } from './signals.js'

/** Why a child process failed, worded as in Go. */
interface ChildFailure {
  readonly text: string
  /** The child's exit code, or 255 after a signal. Undefined if it could not be started. */
  readonly exitCode: number | undefined
}

const SIGNALLED_CODE = 255
/** Signals as Go names them. */
const SIGNAL_TEXTS: Readonly<Record<string, string>> = {
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGQUIT: 'quit',
  SIGABRT: 'aborted',
  SIGKILL: 'killed',
  SIGTERM: 'terminated',
  SIGPIPE: 'broken pipe',
  SIGSEGV: 'segmentation fault',
  SIGALRM: 'alarm clock',
}

function startFailure(program: string, error: NodeJS.ErrnoException): string {
  const { code, message } = error
  if (program.includes('/')) {
    return `fork/exec ${program}: ${systemReason(error) ?? message}`
  }
  const isMissing = code === 'ENOENT' || code === 'EACCES'
  return `exec: "${program}": ${isMissing ? 'executable file not found in $PATH' : message}`
}

export interface ChildOptions {
  /** The environment of this process, which has the launcher's record. */
  readonly environment: Environment
  /** Returns the command's variables, given those that it inherits. */
  readonly variables: (inherited: Environment) => Environment
  /** Whether the command reads this process's standard input. Default: it has no input. */
  readonly hasInput?: boolean
  /** When this aborts, the command and its descendants are stopped. */
  readonly stop?: AbortSignal
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, fileConstants.X_OK)
    return statSync(path).isFile()
  } catch {
    return false
  }
}

function canStart(program: string, { PATH = '' }: Environment): boolean {
  if (program.includes('/')) return isExecutable(program)
  return PATH.split(':').some((directory) => isExecutable(join(directory, program)))
}

/** Variables that a shell interprets or changes. */
const SHELL_VARIABLES = ['BASHOPTS', 'IFS', 'OPTIND', 'PS1', 'PS2', 'PS4', 'PWD', 'SHELLOPTS']

/** Node.js cannot set a child's signals or limits, so a shell does, and executes the command. */
function restoring(
  command: readonly string[],
  { environment, ignoredSignals, openFilesMax }: Inheritance,
): readonly string[] {
  const steps = ignoredSignals.map((signal) => `trap '' ${signal.slice('SIG'.length)}`)
  if (openFilesMax !== undefined) steps.push(`ulimit -S -n ${openFilesMax}`)
  // A command that cannot start gets etcd's error message instead of the shell's.
  if (steps.length === 0 || !canStart(command[0] ?? '', environment)) return command
  // dash drops variables with unusual names, such as exported functions. -p skips BASH_ENV.
  const needsBash = Object.keys(environment).some((name) => !/^[A-Za-z_]\w*$/.test(name))
  const shell = needsBash && isExecutable('/bin/bash') ? ['/bin/bash', '-p'] : ['/bin/sh']
  const assignments = SHELL_VARIABLES.filter((name) => environment[name] !== undefined).map(
    (name) => `${name}=${environment[name]}`,
  )
  // `env` would take a program with `=` in its name for a variable.
  const usesEnv = isExecutable('/usr/bin/env') && !command[0]?.includes('=')
  const restored = usesEnv ? ['/usr/bin/env', '--', ...assignments, ...command] : command
  return [...shell, '-c', [...steps, 'exec "$@"'].join('; '), 'etcdctl', ...restored]
}

/**
 * Runs a command with this process's output, and with what it would inherit from etcd's `etcdctl`.
 * Resolves when it exits: to the failure, or to undefined on success.
 */
export async function runChild(
  command: readonly string[],
  { environment, variables, hasInput = false, stop }: ChildOptions,
): Promise<ChildFailure | undefined> {
  const inheritance = inheritanceOf(environment)
  const [program = '', ...args] = restoring(command, inheritance)
  const { descriptors } = inheritance
  const stdio: (IOType | number)[] = [hasInput ? 'inherit' : 'ignore', 'inherit', 'inherit']
  for (let at = stdio.length; at <= Math.max(...descriptors); at++)
    stdio.push(descriptors.includes(at) ? at : 'ignore')
  const child = spawn(program, args, { env: variables(inheritance.environment), stdio })
  const exited = exitOf(child, program)
  if (stop === undefined || child.pid === undefined) return exited
  await Promise.race([exited, aborted(stop)])
  if (child.exitCode === null && child.signalCode === null) await stopProcessTree(child.pid)
  return exited
}

function exitOf(child: ChildProcess, program: string): Promise<ChildFailure | undefined> {
  return new Promise((resolve) => {
    child.once('error', (error) =>
      resolve({ text: startFailure(program, error), exitCode: undefined }),
    )
    child.once('close', (exitCode, signal) => {
      if (exitCode === 0) resolve(undefined)
      else if (exitCode !== null) resolve({ text: `exit status ${exitCode}`, exitCode })
      else {
        const name = signal ?? 'SIGKILL'
        const text = SIGNAL_TEXTS[name] ?? `signal ${constants.signals[name]}`
        resolve({ text: `signal: ${text}`, exitCode: SIGNALLED_CODE })
      }
    })
  })
}
