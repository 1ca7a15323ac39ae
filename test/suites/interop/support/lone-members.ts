import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach } from 'vitest'
import { temporaryDirectory } from './cluster.js'
import { type MemberKind, MemberProcess } from './member-process.js'
import { freePort } from './ports.js'
import { untilReady } from './until.js'

/** Where a member listens. */
export interface Place {
  readonly clientUrl: string
  readonly peerUrl: string
}

export const freePlace = async (): Promise<Place> => ({
  clientUrl: `http://127.0.0.1:${await freePort()}`,
  peerUrl: `http://127.0.0.1:${await freePort()}`,
})

export const serves = ({ clientUrl }: Place): Promise<boolean> =>
  untilReady(`${clientUrl} serves`, async () => (await fetch(`${clientUrl}/health`)).ok)

/**
 * Single-member clusters for one `describe`. Members stop after each test, and their directory is
 * removed after the last.
 */
export function loneMembers(name: string, more: readonly string[] = []) {
  const directory = temporaryDirectory(name)
  const members: MemberProcess[] = []
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      for (const member of members) console.error(`--- ${member.name}\n${member.log(3000)}`)
    await Promise.all(members.splice(0).map((member) => member.kill()))
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
  return {
    directory,
    /**
     * Starts a member in the directory of this name; reuse the name to start on another member's
     * data.
     */
    start: async (kind: MemberKind, own: string, at: Place): Promise<MemberProcess> => {
      const flags = ['--initial-cluster', `n=${at.peerUrl}`, ...more]
      const member = new MemberProcess({
        kind,
        name: 'n',
        directory: join(directory, own),
        ...at,
        flags,
      })
      members.push(member)
      member.start()
      await serves(at)
      return member
    },
  }
}
