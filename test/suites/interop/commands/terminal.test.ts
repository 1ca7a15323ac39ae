// Goal: etcdctl works well in an interactive terminal. Method: type through tmux, and read the
// screen.
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { Terminal, type TerminalOptions } from '../support/terminal.js'

describeWith(['daemon', 'tmux', 'zsh', 'fish'], 'at a terminal', () => {
  const directory = temporaryDirectory('terminal')
  const open = new Set<Terminal>()
  let member: MemberProcess

  beforeAll(async () => {
    const [clientUrl, peerUrl] = [await freePort(), await freePort()].map(
      (port) => `http://127.0.0.1:${port}`,
    )
    member = new MemberProcess({
      kind: 'ours',
      name: 'm1',
      directory,
      flags: [],
      clientUrl: clientUrl ?? '',
      peerUrl: peerUrl ?? '',
    })
    await member.start()
  })
  afterEach(() => {
    for (const terminal of open) terminal.close()
    open.clear()
  })
  afterAll(() => member.kill())

  const terminalOf = (options: Partial<TerminalOptions> = {}): Terminal => {
    const environment = {
      PATH: `${join(ROOT, 'bin')}:${process.env.PATH}`,
      HOME: directory,
      NO_COLOR: '1',
      ETCDCTL_ENDPOINTS: member.clientUrl,
      ...options.environment,
    }
    const terminal = new Terminal({ directory, ...options, environment })
    open.add(terminal)
    return terminal
  }

  test('long output is paged, and short output is not', async () => {
    const terminal = terminalOf({ rows: 10, environment: { PAGER: 'head -n 3; echo paged' } })
    terminal.line('etcdctl put many "$(seq 20)" && etcdctl get many')
    expect(await terminal.shows(/paged\n\$/)).toMatch(/OK\nmany\n1\n2\npaged\n\$$/)
    terminal.line('clear; etcdctl put few 1 && etcdctl get few')
    expect(await terminal.shows(/few\n1\n\$/)).toBe('OK\nfew\n1\n$')
  })

  test('a shell runs commands over one connection, completes keys and keeps a history', async () => {
    const terminal = terminalOf()
    terminal.line('etcdctl shell --hex=false')
    await terminal.shows(/etcdctl>$/m)
    terminal.line('put shell/key "two words"')
    await terminal.shows(/OK/)
    terminal.type('get she')
    terminal.keys('Tab')
    await terminal.shows(/get shell\/key/)
    terminal.keys('Enter')
    await terminal.shows(/shell\/key\ntwo words/)
    terminal.line('get --nosuch')
    await terminal.shows(/Error: unknown flag: --nosuch/)
    // Ctrl-C ends a running command, but not the shell.
    terminal.line('watch shell/key --rev 1')
    await terminal.shows(/PUT\nshell\/key\ntwo words/)
    terminal.keys('C-c')
    terminal.line('user add ann:secret')
    await terminal.shows(/User ann created/)
    terminal.keys('Up')
    await terminal.shows(/etcdctl> watch shell\/key --rev 1$/)
    terminal.keys('C-c')
    await terminal.shows(/\^C\netcdctl>$/)
    terminal.keys('C-d')
    await terminal.shows(/\$$/)
    terminal.line('clear; grep -c . ~/.local/state/etcdctl/history; grep secret -r ~/.local')
    expect(await terminal.shows(/^\d+\n\$/)).toBe('4\n$')
  })

  test.each([
    ['bash --norc --noprofile', 'source <(etcdctl completion bash)'],
    ['zsh -f', 'autoload -U compinit; compinit -D -u; source <(etcdctl completion zsh)'],
    ['fish --no-config', 'etcdctl completion fish | source'],
  ])('%s completes commands and keys', async (shell, source) => {
    const terminal = terminalOf()
    terminal.line('etcdctl put complete/key found')
    await terminal.shows(/OK/)
    terminal.line(`exec ${shell}`)
    terminal.line(`${source}; echo so''urced`)
    await terminal.shows(/sourced/)
    terminal.type('etcdctl endpoint hea')
    terminal.keys('Tab')
    await terminal.shows(/endpoint health/)
    terminal.keys('C-u')
    terminal.type('etcdctl get compl')
    terminal.keys('Tab')
    await terminal.shows(/get complete\/key/)
    terminal.keys('Enter')
    await terminal.shows(/^found/m)
  })

  test('passwords are not echoed, and Ctrl-C restores the terminal', async () => {
    const terminal = terminalOf()
    terminal.line('etcdctl user add bob')
    await terminal.shows(/Password of bob:$/m)
    terminal.line('hidden')
    await terminal.shows(/again for confirmation:$/m)
    terminal.line('hidden')
    expect(await terminal.shows(/User bob created/)).not.toContain('hidden')
    terminal.line('clear; etcdctl user passwd bob')
    // The whole screen, because it holds the same prompt of the previous command until it is cleared.
    await terminal.shows(/^Password of bob:$/)
    terminal.keys('C-c')
    await terminal.shows(/Password of bob:\s+\$$/)
    terminal.line('echo code $?')
    await terminal.shows(/echo code \$\?\ncode 130/)
  })

  test('a transaction and watches are typed line by line', async () => {
    const terminal = terminalOf()
    terminal.line('etcdctl txn -i')
    await terminal.shows(/compares:/)
    terminal.line('ver("typed") = "0"')
    terminal.keys('Enter')
    await terminal.shows(/success requests/)
    terminal.line('put typed 1')
    terminal.keys('Enter')
    await terminal.shows(/failure requests/)
    terminal.keys('Enter')
    await terminal.shows(/SUCCESS\n\nOK/)
    terminal.line('clear; etcdctl watch -i')
    terminal.line('watch typed --rev 1')
    await terminal.shows(/PUT\ntyped\n1/)
    terminal.keys('C-c')
    terminal.line('clear; echo back')
    await terminal.shows(/^back/)
  })

  test('top follows the members and the size of the terminal', async () => {
    const terminal = terminalOf({ columns: 160 })
    terminal.line('echo before; etcdctl top --interval 200ms')
    expect(await terminal.shows(/m1 +leader .*ENDPOINT|ENDPOINT\nm1 +leader/)).toMatch(
      /1 member; leader m1/,
    )
    terminal.resize(40, 10)
    await terminal.shows(/^MEMBER +ROLE +DB SIZE(?!.*ENDPOINT)/m)
    member.kill()
    await terminal.shows(/m1 +down/)
    await member.start()
    await terminal.shows(/m1 +leader/)
    terminal.keys('q')
    await terminal.shows(/^before\n\$$/m)
  })
})
