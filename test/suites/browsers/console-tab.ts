import type { BrowserContext, Locator, Page } from 'playwright-core'
import { keepPicture } from './pictures.js'

const TIMEOUT_MS = 40_000

/** One browser tab with the console, and the steps that a user takes in it. */
export class ConsoleTab {
  readonly page: Page
  readonly #url: string

  /** `url` is the URL of a member, or of its path at a proxy. */
  constructor(page: Page, url: string) {
    page.setDefaultTimeout(TIMEOUT_MS)
    this.page = page
    this.#url = url
  }

  static async open(context: BrowserContext, url: string, address: string): Promise<ConsoleTab> {
    const tab = new ConsoleTab(await context.newPage(), url)
    await tab.go(address)
    return tab
  }

  get dialog(): Locator {
    return this.page.getByRole('dialog')
  }

  async go(address: string): Promise<void> {
    await this.page.goto(`${this.#url}/console/#/${address}`)
  }

  /** Opens a copy, which inherits the session storage. */
  async copy(): Promise<ConsoleTab> {
    const opened = this.page.waitForEvent('popup')
    await this.page.evaluate('void window.open(location.href)')
    return new ConsoleTab(await opened, this.#url)
  }

  press(name: string, within: Locator | Page = this.page): Promise<void> {
    return within.getByRole('button', { name, exact: true }).click()
  }

  see(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).filter({ visible: true }).first().waitFor()
  }

  /** Waits until the dialog has closed and the view has its data. */
  async untilReloaded(): Promise<void> {
    await this.dialog.waitFor({ state: 'detached' })
    await this.page.locator('main [aria-busy]').first().waitFor({ state: 'detached' })
  }

  row(text: string): Locator {
    return this.page.getByRole('row').filter({ hasText: text })
  }

  /** Fills the fields of the open dialog by their labels, and presses its button. */
  async submit(action: string, fields: Readonly<Record<string, string>> = {}): Promise<void> {
    for (const [label, value] of Object.entries(fields))
      await this.dialog.getByLabel(label, { exact: true }).fill(value)
    await this.press(action, this.dialog)
  }

  async signIn(user: string, password: string): Promise<void> {
    await this.submit('Sign in', { User: user, Password: password })
    await this.page.locator('#user').getByText(user).waitFor()
  }

  /** The address and the whole document, including its hidden parts. */
  async content(): Promise<string> {
    return `${this.page.url()}\n${await this.page.content()}`
  }

  async keepPicture(name: string): Promise<void> {
    keepPicture(name, await this.page.screenshot())
  }
}
