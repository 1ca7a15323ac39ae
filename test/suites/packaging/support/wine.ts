/** Runs Node.js for Windows in a Wine prefix of its own. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type Ending, endingOf } from '../../interop/support/member-process.js'

/** The working directory of every program. */
export const CHECKOUT = 'C:\\my prøjects\\etcd'
/** Without the full path, Wine starts a helper program, which would get the signals. */
export const NODE = 'C:\\node\\node.exe'
export const NPM = [NODE, 'C:\\node\\node_modules\\npm\\bin\\npm-cli.js'] as const

export interface WindowsProcess {
  readonly child: ChildProcess
  readonly output: () => string
  /** Kills the program and its children. */
  readonly kill: () => Promise<Ending>
}

export class Wine {
  readonly #prefix = mkdtempSync(join(tmpdir(), 'etcd-wine-'))
  readonly #started: WindowsProcess[] = []
  readonly #environment = {
    WINEPREFIX: this.#prefix,
    WINEDEBUG: '-all',
    WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
    WINEPATH: 'C:\\node',
    LC_ALL: 'C.UTF-8',
  }

  async install(): Promise<void> {
    const env = { ...process.env, ...this.#environment }
    await promisify(execFile)(
      join(import.meta.dirname, 'wine-setup.sh'),
      [this.onLinux(CHECKOUT)],
      { env },
    )
    copyFileSync(join(import.meta.dirname, 'wine-preload.cjs'), this.onLinux('C:\\preload.cjs'))
  }

  /** Converts an absolute path of Windows. */
  onLinux(path: string): string {
    return join(this.#prefix, `drive_${path.charAt(0).toLowerCase()}`, ...path.split('\\').slice(1))
  }

  /** `command` gets the path of the output file. Node.js cannot use a descriptor from Linux. */
  start(command: (log: string) => readonly string[]): WindowsProcess {
    const name = `C:\\${this.#started.length}`
    const [log, marker] = [`${name}.log`, `${name}.runs`]
    for (const path of [log, marker]) writeFileSync(this.onLinux(path), '')
    const child = spawn('wine', command(log), {
      cwd: this.onLinux(CHECKOUT),
      stdio: 'ignore',
      env: {
        ...this.#environment,
        PATH: process.env.PATH,
        TMPDIR: process.env.TMPDIR,
        RUNS_WHILE: marker,
        NODE_OPTIONS: '--require C:/preload.cjs',
        npm_config_update_notifier: 'false',
        npm_config_offline: 'true',
      },
    })
    const started: WindowsProcess = {
      child,
      output: () => readFileSync(this.onLinux(log), 'utf8'),
      kill: () => {
        rmSync(this.onLinux(marker), { force: true })
        return endingOf(child)
      },
    }
    this.#started.push(started)
    return started
  }

  /** Starts a command in cmd.exe. */
  shell(...words: readonly string[]): WindowsProcess {
    return this.start((log) => ['cmd', '/c', ...words, '>', log, '2>&1'])
  }

  /** Resolves to a command's output, or rejects with it. */
  async run(...words: readonly string[]): Promise<string> {
    const { child, output } = this.shell(...words)
    const { code } = await endingOf(child)
    if (code !== 0) throw new Error(`exit code ${code}: ${output()}`)
    return output()
  }

  async killStarted(): Promise<void> {
    await Promise.all(this.#started.map(({ kill }) => kill()))
  }

  async remove(): Promise<void> {
    await this.killStarted()
    await promisify(execFile)('wineserver', ['--wait'], {
      env: { ...process.env, ...this.#environment },
    })
    rmSync(this.#prefix, { recursive: true })
  }
}
