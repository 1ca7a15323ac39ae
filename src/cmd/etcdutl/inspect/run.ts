/** `etcdutl inspect`: reports the space usage of a backend. */

import { existsSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { visibleJson } from '../../../base/format/visible-text.js'
import { CommandFailure, EXIT, goFailure } from '../../../cli/command-failure.js'
import { outputFormatOf, unsupportedFormat } from '../../../cli/output-format.js'
import type { ParsedArgs } from '../../../cli/parse-args.js'
import { writeFileAtomically } from '../../../platform/fs/atomic-write.js'
import { openBackendAt } from '../backend/open-backend.js'
import type { CommandContext } from '../context/command-context.js'
import { htmlReport } from './html-report.js'
import { growthBetween, growthText, usageText } from './report.js'
import { measureStore, type StoreUse, type UsageOptions } from './usage.js'

async function measure(
  path: string,
  options: UsageOptions,
  tools: CommandContext,
): Promise<StoreUse> {
  if (!existsSync(path)) throw goFailure('stat', path, { code: 'ENOENT' })
  const store = await openBackendAt(path, tools)
  try {
    return await measureStore(store, options)
  } finally {
    await store.close()
  }
}

export async function inspect({ args, values }: ParsedArgs, tools: CommandContext): Promise<void> {
  const [path] = args
  if (path === undefined || args.length !== 1) {
    throw new CommandFailure('inspect requires exactly one argument', EXIT.badArguments)
  }
  const format = outputFormatOf(values)
  if (format === 'protobuf' || format === 'fields') throw unsupportedFormat(format)
  const file = values.text('html')
  if (file !== '' && values.isGiven('write-out')) {
    throw new CommandFailure('--html and --write-out are mutually exclusive', EXIT.badArguments)
  }
  const top = values.number('top')
  const options = { depth: values.number('depth'), top }
  const use = await measure(path, options, tools)
  const other = values.text('against')
  const growth = other === '' ? undefined : growthBetween(await measure(other, options, tools), use)
  const { terminal } = tools
  if (file !== '') {
    const name = basename(resolve(path))
    try {
      writeFileAtomically(file, htmlReport(use, { name, top, growth }))
    } catch (error) {
      throw goFailure('open', file, error as NodeJS.ErrnoException)
    }
    return
  }
  if (format === 'json') {
    terminal.out(`${visibleJson({ ...use, ...(growth === undefined ? {} : { growth }) })}\n`)
    return
  }
  terminal.out(usageText(use, top))
  if (growth !== undefined) terminal.out(growthText(growth, top))
}
