import type { ConsoleStatus } from '../../src/base/console-status.js'
import { MemberClient } from './member-client.js'
import { parseResponse } from './responses.js'

const SERVING: ConsoleStatus = { isLearner: false, voters: [] }
/** The member responds from memory, so only a frozen member or a broken network takes longer. */
const TIMEOUT_MS = 5000

/** Reads whether the member can serve the console. Undefined = it does not respond. */
export async function readConsoleStatus(base: URL): Promise<ConsoleStatus | undefined> {
  const response = await new MemberClient({ base })
    .page('console/status', AbortSignal.timeout(TIMEOUT_MS))
    .catch(() => undefined)
  if (response === undefined || [502, 503, 504].includes(response.status)) return undefined
  try {
    return { ...SERVING, ...(JSON.parse(response.text) as Partial<ConsoleStatus>) }
  } catch {
    // A proxy has responded instead. The views report its errors.
    return SERVING
  }
}

/** Whether a user was created without a password. Always false while authentication is enabled. */
export async function hasNoPassword(calls: MemberClient, user: string): Promise<boolean> {
  const { text } = await calls.page(`console/status?${new URLSearchParams({ user })}`)
  return parseResponse<ConsoleStatus>(text).hasNoPassword === true
}
