// Goal: for every combination of data, mounts and permissions, the image's choice of a data directory
// follows its rules. Method: run choose_directory with tables in place of the functions that inspect the
// container. image-volumes.test.ts tests those functions, and absolute directories, which bypass the choice.
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { ROOT } from '../support/member-process.js'
import { chooseAll, type Outcome, SCRIPT } from './image/choose-all.js'
import { type Container, IMAGE_DATA } from './image/containers.js'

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

/** The directory of a container without mounts. */
const defaultOf = ({ mode, root }: Container): string => (mode === 'entrypoint' ? IMAGE_DATA : root)

describe("the image's choice of a data directory", () => {
  let outcomes: readonly Outcome[] = []
  beforeAll(() => {
    outcomes = chooseAll(join(ROOT, SCRIPT))
  })

  /** Asserts a condition for all outcomes that it applies to, and that there are some. */
  function expectAll(applies: (one: Outcome) => boolean, holds: (one: Outcome) => boolean): void {
    const selected = outcomes.filter(applies)
    expect(selected.length).toBeGreaterThan(0)
    expect(selected.filter((one) => !holds(one)).slice(0, 2)).toEqual([])
  }

  test('a member keeps serving its only data directory, if that is the default one', () => {
    expectAll(
      ({ container }) =>
        container.newVolumes.length === 0 &&
        relevantData(container).join() === defaultOf(container),
      ({ container, choice }) => choice === defaultOf(container),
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

  test('a tmpfs does not attract a member from a writable default directory', () => {
    expectAll(
      ({ container }) =>
        container.tmpfs.length > 0 &&
        container.volumes.length + container.data.length === 0 &&
        container.writable.includes(defaultOf(container)),
      ({ container, choice }) => choice === defaultOf(container),
    )
  })
})
