// Goal: failpoints have etcd's names and syntax, and do nothing until they are enabled and armed.
// Method: parse each kind of term, then run failpoints with recorded effects.
import { afterEach, describe, expect, test } from 'vitest'
import {
  durationMs,
  parseTerms,
  TERMS_CHARACTERS_MAX,
} from '../../../src/base/fault-injection/failpoint-terms.js'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
  failpoint,
  failpointStatus,
  failpoints,
  failpointText,
  passFailpoint,
} from '../../../src/base/fault-injection/failpoints.js'

describe('the term parser', () => {
  test.each([
    ['panic', { modifiers: [], action: 'panic', value: undefined }],
    ['panic("x")', { modifiers: [], action: 'panic', value: 'x' }],
    ['return()', { modifiers: [], action: 'return', value: undefined }],
    ['return(true)', { modifiers: [], action: 'return', value: true }],
    ['return(false)', { modifiers: [], action: 'return', value: false }],
    ['sleep(-3)', { modifiers: [], action: 'sleep', value: -3 }],
    [
      '50.0%sleep(10)',
      { modifiers: [{ kind: 'percent', percent: 50 }], action: 'sleep', value: 10 },
    ],
    ['3*off', { modifiers: [{ kind: 'count', left: 3 }], action: 'off', value: undefined }],
    [
      '2*25.5%print',
      {
        modifiers: [
          { kind: 'count', left: 2 },
          { kind: 'percent', percent: 25.5 },
        ],
        action: 'print',
        value: undefined,
      },
    ],
  ])('parses %s', (text, term) => {
    expect(parseTerms(text)).toEqual([term])
  })

  test('parses a chain', () => {
    expect(parseTerms('1*off->2*sleep(5)->panic')?.map(({ action }) => action)).toEqual([
      'off',
      'sleep',
      'panic',
    ])
    expect(parseTerms('off->')).toHaveLength(1)
  })

  test.each([
    '',
    'boom',
    '3panic',
    '50%panic',
    '3*',
    'panic(',
    'panic(x)',
    'panic->>off',
    '->off',
  ])('rejects %j', (text) => {
    expect(parseTerms(text)).toBeUndefined()
  })

  test('rejects overlong input', () => {
    expect(parseTerms('off->'.repeat(TERMS_CHARACTERS_MAX))).toBeUndefined()
  })

  test.each([
    ['1m30s', 90_000],
    ['1.5s', 1500],
    ['250ms', 250],
    ['2us', 0.002],
    ['0', 0],
    ['', undefined],
    ['5', undefined],
    ['5s!', undefined],
  ])('a duration %j is %s ms', (text, ms) => {
    expect(durationMs(text)).toBe(ms)
  })
})

describe('a failpoint', () => {
  const seen: string[] = []
  /** Whether a blocking sleep should continue. */
  let sleepsOn = (): boolean => false
  const delays: { readonly ms: number; readonly done: () => void }[] = []
  const arm = (terms: string): void => {
    expect(armFailpoint('walBeforeSync', terms)).toBeUndefined()
  }
  const enable = (random = 0): void =>
    enableFailpoints({
      random: () => random,
      sleep: (ms, isArmed) => {
        seen.push(`sleep ${ms}`)
        sleepsOn = isArmed
      },
      delay: (ms, done) => {
        const entry = { ms, done }
        delays.push(entry)
        return () => delays.splice(delays.indexOf(entry), 1)
      },
      panic: (message) => seen.push(message),
      print: (line) => seen.push(line),
    })

  afterEach(() => {
    disarmFailpoint('walBeforeSync')
    seen.length = 0
    delays.length = 0
  })

  test('does nothing while failpoints are not enabled', () => {
    arm('panic')
    expect(failpoint('walBeforeSync')).toBe(false)
    expect(failpointStatus('walBeforeSync')).toEqual({ kind: 'armed', text: 'panic', count: 0 })
  })

  test('panics with its value', () => {
    enable()
    arm('panic("why")')
    failpoint('walBeforeSync')
    arm('panic')
    failpoint('walBeforeSync')
    expect(seen).toEqual(['failpoint panic: why', 'failpoint panic: {}'])
  })

  test('is not triggered by arming another failpoint', () => {
    enable()
    arm('return')
    expect(failpoint('walAfterSync')).toBe(false)
    expect(failpoint('walBeforeSync')).toBe(true)
  })

  test('carries out the first term that its modifiers allow', () => {
    enable()
    arm('1*sleep(7)->1*sleep("2s")->return')
    const returned = [1, 2, 3].map(() => failpoint('walBeforeSync'))
    expect(returned).toEqual([false, false, true])
    expect(seen).toEqual(['sleep 7', 'sleep 2000'])
    expect(failpointStatus('walBeforeSync')).toMatchObject({ count: 3 })
  })

  test('that blocks the thread does so until it is armed again', () => {
    enable()
    arm('sleep(70000)')
    failpoint('walBeforeSync')
    expect(sleepsOn()).toBe(true)
    arm('sleep(70000)')
    expect(sleepsOn()).toBe(false)
  })

  test('is evaluated only while some failpoint is armed', () => {
    enable()
    expect(failpoints.areArmed).toBe(false)
    arm('off')
    armFailpoint('walAfterSync', 'off')
    disarmFailpoint('walAfterSync')
    expect(failpoints.areArmed).toBe(true)
    disarmFailpoint('walBeforeSync')
    expect(failpoints.areArmed).toBe(false)
  })

  test('with a percentage triggers according to the random source', () => {
    enable(0.49)
    arm('50.0%print')
    failpoint('walBeforeSync')
    enable(0.5)
    failpoint('walBeforeSync')
    expect(seen).toEqual(['failpoint print: walBeforeSync'])
  })

  test('reports an invalid action and continues', () => {
    enable()
    const wrong = ['sleep("x")', 'sleep', 'sleep(true)', 'return(5)', 'break', 'off']
    for (const terms of wrong) {
      arm(terms)
      expect(failpoint('walBeforeSync')).toBe(false)
    }
    expect(seen).toEqual([
      'failpoint: could not parse sleep(x) on walBeforeSync',
      'failpoint: ignoring sleep({}) on walBeforeSync',
      'failpoint: ignoring sleep(true) on walBeforeSync',
      'failpoint: "walBeforeSync" got value 5 but takes none',
      'failpoint: ignoring break on walBeforeSync',
    ])
  })

  test('delays only the asynchronous caller that triggered it', () => {
    enable()
    arm('1*sleep(7)->off')
    const pass = (text: string) => passFailpoint('walBeforeSync', () => seen.push(text))
    pass('held')
    pass('next')
    expect(seen).toEqual(['next'])
    delays.shift()?.done()
    expect(seen).toEqual(['next', 'held'])
  })

  test('releases delayed callers asynchronously when it is disarmed', () => {
    enable()
    arm('sleep(70000)')
    passFailpoint('walBeforeSync', () => seen.push('held'))
    disarmFailpoint('walBeforeSync')
    expect(seen).toEqual([])
    expect(delays.map(({ ms }) => ms)).toEqual([0])
    delays.shift()?.done()
    expect([seen, delays]).toEqual([['held'], []])
  })

  test('returns the string that it is armed with', () => {
    enable()
    expect(failpointText('walBeforeSync')).toBeUndefined()
    arm('return("no space")')
    expect(failpointText('walBeforeSync')).toBe('no space')
    arm('return')
    expect(failpointText('walBeforeSync')).toBe('')
    arm('print')
    expect(failpointText('walBeforeSync')).toBeUndefined()
  })

  test('reports unknown names, invalid terms and disabled failpoints', () => {
    expect(armFailpoint('nowhere', 'off')).toBe('NO_EXIST')
    expect(armFailpoint('walBeforeSync', 'boom')).toBe('BAD_PARSE')
    expect(disarmFailpoint('nowhere')).toBe('NO_EXIST')
    expect(disarmFailpoint('walBeforeSync')).toBe('DISABLED')
    expect(failpointStatus('nowhere')).toEqual({ kind: 'none', problem: 'NO_EXIST' })
    expect(failpointStatus('walBeforeSync')).toEqual({ kind: 'none', problem: 'DISABLED' })
  })
})
