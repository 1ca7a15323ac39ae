import { API_VERSION, SERVER_VERSION } from '../../../base/version.js'
import type { Command } from '../../../cli/command.js'
import type { Run } from '../session/session.js'

export const versionCommand: Command<Run> = {
  use: 'version',
  short: 'Prints the version of etcdctl',
  run: async ({ console }) => {
    console.out(`etcdctl version: ${SERVER_VERSION}\nAPI version: ${API_VERSION}\n`)
  },
}
