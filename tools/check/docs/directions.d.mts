export interface Step {
  readonly host: string
  readonly code: string
  readonly retry: boolean
  /** Lines that the output must contain. */
  readonly expected: readonly string[]
}

/** The shell blocks of a page, each with the headings above it and the output that it shows. */
export function blocksOf(text: string): {
  readonly code: string
  readonly headings: readonly string[]
  readonly printed: string | undefined
}[]

/** The steps of a runbook, one for each command block and host. Throws if a direction is stale. */
export function stepsOf(text: string, directions: object): Step[]

/** Every page that has directions: a runbook has `steps`, and any other page has `blocks`. */
export function readPages(): {
  readonly page: string
  readonly steps?: readonly Step[]
  readonly blocks?: readonly object[]
}[]
