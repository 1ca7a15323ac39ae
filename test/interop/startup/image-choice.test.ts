// Goal: for every combination of data, mounts and permissions, the image's choice of a data directory
// follows its rules, and differs from that of 0.14.0 only where a rule requires it. Method: run
// choose_directory in one shell, with tables in place of the functions that inspect the container.
// image-volumes.test.ts tests those functions, and absolute directories, which bypass the choice.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { ROOT } from '../support/member-process.js'
import { choiceOf0140 } from './image/choice-of-0.14.0.js'
import { CONTAINERS, type Container, IMAGE_DATA } from './image/containers.js'

interface Outcome {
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

function chooseAll(): Outcome[] {
  const input = CONTAINERS.map((one) => {
    const { data, volumes, tmpfs, newVolumes, writable, existing } = one
    const lists = [data, volumes, tmpfs, newVolumes, writable, existing]
    return `run ${one.mode} ${one.name} ${lists.map((list) => `' ${list.join(' ')} '`).join(' ')}\n`
  }).join('')
  const script = join(ROOT, 'examples', 'image', 'data-directory.sh')
  // The input of a child process is a socket, which /dev/stdin cannot open.
  const words = ['-c', 'cat | sh -euc "$1" "$0"', script, FACTS]
  const lines = execFileSync('sh', words, { input, encoding: 'utf8' }).split('\n')
  return CONTAINERS.map((container, index) => {
    const [verdict = '', choice] = lines[index]?.split(' ') ?? []
    return { container, verdict, choice: verdict === 'stop' ? undefined : choice }
  })
}

/** A relative directory that was set has two meanings. Data elsewhere belongs to other members. */
const relevantData = ({ mode, data, root, home }: Container): readonly string[] =>
  mode === 'relative' ? data.filter((path) => path === root || path === home) : data

/** How a member that starts in the directory would serve the wrong data or lose its writes. */
function hazardOf(container: Container, choice: string): string | undefined {
  const { volumes, newVolumes } = container
  const data = relevantData(container)
  if (data.length > 0 && !data.includes(choice)) return 'starts empty beside data'
  if (volumes.includes(choice)) return undefined
  if (data.some((path) => volumes.includes(path))) return 'ignores data on a volume'
  return newVolumes.length > 0 ? 'ignores a new volume' : undefined
}

const choiceOf0130 = ({ mode, root }: Container): string =>
  mode === 'entrypoint' ? IMAGE_DATA : root

describe("the image's choice of a data directory", () => {
  let outcomes: readonly Outcome[] = []
  beforeAll(() => {
    outcomes = chooseAll()
  })

  /** Asserts a condition for all outcomes that it applies to, and that there are some. */
  function expectAll(applies: (one: Outcome) => boolean, holds: (one: Outcome) => boolean): void {
    const selected = outcomes.filter(applies)
    expect(selected.length).toBeGreaterThan(0)
    expect(selected.filter((one) => !holds(one)).slice(0, 2)).toEqual([])
  }

  test.each([
    ['0.13.0', choiceOf0130],
    ['0.14.0', choiceOf0140],
  ])('an unchanged container of %s keeps serving its only data directory', (_, choiceOf) => {
    expectAll(
      ({ container }) =>
        container.newVolumes.length === 0 && relevantData(container).join() === choiceOf(container),
      ({ container, choice }) => choice === choiceOf(container),
    )
  })

  test('a member warns if, and only if, its data misses the volume without being on a tmpfs', () => {
    expectAll(
      ({ choice }) => choice !== undefined,
      ({ container: { volumes, tmpfs }, choice = '', verdict }) => {
        const misses = volumes.length > 0 && ![...volumes, ...tmpfs].includes(choice)
        return verdict === (misses ? 'warn' : 'serve')
      },
    )
  })

  test('a member never starts empty beside data, or ignores data on a volume or a new volume', () => {
    expectAll(
      ({ choice }) => choice !== undefined,
      ({ container, choice = '' }) => hazardOf(container, choice) === undefined,
    )
  })

  test('without a tmpfs, the choice of 0.14.0 stands, unless it has such a hazard', () => {
    expectAll(
      ({ container }) => container.tmpfs.length === 0 && choiceOf0140(container) !== undefined,
      ({ container, choice }) => {
        const before = choiceOf0140(container) ?? ''
        return choice === (hazardOf(container, before) === undefined ? before : undefined)
      },
    )
  })

  test('without a tmpfs, a member that 0.14.0 stopped starts only to serve existing data', () => {
    expectAll(
      ({ container }) => container.tmpfs.length === 0 && choiceOf0140(container) === undefined,
      ({ container, choice }) => choice === undefined || container.data.includes(choice),
    )
  })

  test('with a tmpfs, a member that 0.14.0 could start still starts, unless that had a hazard', () => {
    expectAll(
      ({ container }) => {
        const before = choiceOf0140(container)
        if (container.tmpfs.length === 0 || before === undefined) return false
        // Writes to the tmpfs were lost, although there is a volume.
        if (container.tmpfs.includes(before) && container.volumes.length > 0) return false
        return container.writable.includes(before) && hazardOf(container, before) === undefined
      },
      ({ container, choice = '' }) => container.writable.includes(choice),
    )
  })

  test('a tmpfs does not attract a member from the writable directory of 0.13.0', () => {
    expectAll(
      ({ container }) =>
        container.tmpfs.length > 0 &&
        container.volumes.length + container.data.length === 0 &&
        container.writable.includes(choiceOf0130(container)),
      ({ container, choice }) => choice === choiceOf0130(container),
    )
  })
})
