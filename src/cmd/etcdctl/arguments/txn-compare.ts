import { bytesFromText } from '../../../base/bytes/byte-text.js'
import { leaseId, revision } from '../../../base/ids.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import { toSafeInteger } from '../../../cli/flag.js'
import { goQuote } from '../../../cli/go-value.js'
import { Compare } from '../../../wire/rpc.js'
import { goUnquote } from './go-unquote.js'
import { parseInBase } from './number-argument.js'

const QUOTED = /^\s*("(?:[^"\\\n]|\\.)*"|`[^`]*`)/
const OPERATOR = /^\)\s+(\S+)/
const VALUE = /^\s+("(?:[^"\\\n]|\\.)*"|`[^`]*`)/

const RESULTS: Readonly<Record<string, Compare['result']>> = {
  '=': 'EQUAL',
  '!=': 'NOT_EQUAL',
  '>': 'GREATER',
  '<': 'LESS',
}

const invalid = (message: string): CommandFailure => new CommandFailure(message, EXIT.invalidInput)

/** Parses key, operator and value: the part of `mod("key") > "0"` after the opening parenthesis. */
function partsOf(line: string, target: string, rest: string): readonly [string, string, string] {
  const keyWord = QUOTED.exec(rest)
  const key = goUnquote(keyWord?.[1] ?? '')
  const afterKey = rest.slice(keyWord?.[0].length)
  const operatorWord = key === undefined ? null : OPERATOR.exec(afterKey)
  const operator = operatorWord?.[1]
  const afterOperator = afterKey.slice(operatorWord?.[0].length)
  const value = operator === undefined ? undefined : goUnquote(VALUE.exec(afterOperator)?.[1] ?? '')
  if (key !== undefined && operator !== undefined && value !== undefined) {
    return [key, operator, value]
  }
  const got = `${target}(${goQuote(key ?? '')}) ${operator ?? ''} ${goQuote(value ?? '')}`
  throw invalid(`malformed comparison: ${line}; got ${got}`)
}

/** One condition of a transaction. Throws a CommandFailure. */
export function parseCompare(line: string): Compare {
  const open = line.indexOf('(')
  if (open < 0) throw invalid(`malformed comparison: ${line}`)
  const target = line.slice(0, open)
  const [keyText, operator, value] = partsOf(line, target, line.slice(open + 1))
  const number = (base: 10 | 16): bigint => {
    const read = parseInBase(value, base)
    if (read.kind === 'value') return read.value
    throw invalid(`invalid txn compare request: ${line}`)
  }
  const result = RESULTS[operator]
  const about = { key: bytesFromText(keyText), result: result ?? 'EQUAL' } as const
  const compare = ((): Compare => {
    switch (target) {
      case 'ver':
      case 'version':
        return Compare.create({ ...about, target: 'VERSION', version: toSafeInteger(number(10)) })
      case 'c':
      case 'create': {
        const createRevision = revision(toSafeInteger(number(10)))
        return Compare.create({ ...about, target: 'CREATE', createRevision })
      }
      case 'm':
      case 'mod':
        return Compare.create({
          ...about,
          target: 'MOD',
          modRevision: revision(toSafeInteger(number(10))),
        })
      case 'val':
      case 'value':
        return Compare.create({ ...about, target: 'VALUE', value: bytesFromText(value) })
      case 'lease':
        return Compare.create({ ...about, target: 'LEASE', lease: leaseId(number(16)) })
      default:
        throw invalid(`malformed comparison: ${line} (unknown target ${target})`)
    }
  })()
  if (result === undefined) {
    throw invalid(
      `malformed comparison: ${line} (unknown operator ${operator}, expecting = != > <)`,
    )
  }
  return compare
}
