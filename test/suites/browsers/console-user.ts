/** A user of the console in Chromium, whose connection can lose or delay chosen responses. */
import type { Browser, Page, Request, Route } from 'playwright-core'
import { expect } from 'vitest'
import { jobResult } from '../interop/support/clients/browser.js'

const WRITE = /request_put|request_delete_range/

/** Whether a request changes v3 or v2 keys. */
const isWrite = (request: Request): boolean =>
  WRITE.test(request.postData() ?? '') || ['PUT', 'DELETE'].includes(request.method())

export class ConsoleUser {
  readonly page: Page
  readonly #url: string
  #lossesAhead = 0

  private constructor(page: Page, url: string) {
    this.page = page
    this.#url = url
  }

  static async start(browser: Browser, url: string): Promise<ConsoleUser> {
    const page = await (await browser.newContext()).newPage()
    page.setDefaultTimeout(40_000)
    return new ConsoleUser(page, url)
  }

  readonly open = (address: string) => this.page.goto(`${this.#url}/console/#/${address}`)

  readonly press = (name: string) =>
    this.page.getByRole('button', { name, exact: true }).first().click()

  readonly confirm = (name: string) =>
    this.page.getByRole('dialog').getByRole('button', { name, exact: true }).click()

  readonly see = (text: string | RegExp) =>
    this.page.getByText(text).filter({ visible: true }).first().waitFor()

  /** Waits for the newest job, whose result must start with `text`. */
  async seeResult(text: string): Promise<void> {
    expect((await jobResult(this.page)).slice(0, text.length)).toBe(text)
  }

  /** Clicks an item of the menu "More". */
  async choose(name: string): Promise<void> {
    await this.press('More')
    await this.press(name)
  }

  async confirmCount(count: number, action: string): Promise<void> {
    await this.page.getByLabel(`Type ${count} to confirm`).fill(String(count))
    await this.confirm(action)
  }

  /** Passes the `nth` matching request, counted from 1, to `handle`. */
  async intercept(
    { nth = 1, matches = isWrite }: Readonly<{ nth?: number; matches?: typeof isWrite }>,
    handle: (route: Route) => Promise<unknown>,
  ): Promise<void> {
    let count = 0
    await this.page.route(/\/v[23]\//, (route) =>
      matches(route.request()) && ++count === nth ? handle(route) : route.fallback(),
    )
  }

  /** The member serves the chosen request, `meanwhile` runs, and the response is lost. */
  loseResponse(
    choice: Parameters<ConsoleUser['intercept']>[0],
    meanwhile?: () => Promise<unknown>,
  ): Promise<void> {
    this.#lossesAhead++
    return this.intercept(choice, async (route) => {
      this.#lossesAhead--
      await route.fetch()
      await meanwhile?.()
      await route.abort('connectionreset')
    })
  }

  /** Rejects if a response that was to be lost was never requested. */
  async stop(): Promise<void> {
    await this.page.context().close()
    if (this.#lossesAhead > 0) throw new Error('no request matched a response to lose')
  }
}
