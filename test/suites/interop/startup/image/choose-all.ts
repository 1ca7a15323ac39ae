/** Runs choose_directory in one shell, with tables in place of the functions that inspect the container. */
import { execFileSync } from 'node:child_process'
import { CONTAINERS, type Container } from './containers.js'

/** The image's script, relative to the repository. */
export const SCRIPT = 'examples/image/data-directory.sh'

export interface Outcome {
  readonly container: Container
  readonly verdict: string
  /** Undefined if the member stops. */
  readonly choice: string | undefined
}

const FACTS = `
  . "$0"; cd /
  lists() { case $1 in *" $2 "*) ;; *) false ;; esac; }
  has_data() { lists "$DATA" "$1"; }
  on_volume() { lists "$VOLUMES" "$1"; }
  is_on() { if [ "$1" = tmpfs ]; then lists "$TMPFS" "$2"; else on_volume "$2"; fi; }
  on_new_volume() { lists "$NEW" "$1"; }
  is_writable() { lists "$WRITABLE" "$1"; }
  exists_in_root() { lists "$EXISTING" "/$1"; }
  run() {
    DATA=$3 VOLUMES=$4 TMPFS=$5 NEW=$6 WRITABLE=$7 EXISTING=$8
    choose_directory "$1" "$2"; echo "$verdict $choice"
  }
  . /dev/stdin`

/** The choice of a copy of `data-directory.sh` for every container. */
export function chooseAll(script: string): Outcome[] {
  const input = CONTAINERS.map((one) => {
    const { data, volumes, tmpfs, newVolumes, writable, existing } = one
    const lists = [data, volumes, tmpfs, newVolumes, writable, existing]
    return `run ${one.mode} ${one.name} ${lists.map((list) => `' ${list.join(' ')} '`).join(' ')}\n`
  }).join('')
  // The input of a child process is a socket, which /dev/stdin cannot open.
  const words = ['-c', 'cat | sh -euc "$1" "$0"', script, FACTS]
  const lines = execFileSync('sh', words, { input, encoding: 'utf8' }).split('\n')
  return CONTAINERS.map((container, index) => {
    const [verdict = '', choice] = lines[index]?.split(' ') ?? []
    return { container, verdict, choice: verdict === 'stop' ? undefined : choice }
  })
}
