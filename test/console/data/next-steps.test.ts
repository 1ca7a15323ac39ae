// Goal: the errors that a user of the console can cause say what to do next. Method: their texts in
// the catalogue.
import { expect, test } from 'vitest'
import { withNextStep } from '../../../console/data/next-steps.js'
import { errors } from '../../../src/base/errors.js'

const messages = Object.values(errors).map(({ message }) => message)

test.each([
  ['has been compacted', 'Choose a later revision.'],
  ['future revision', 'Choose an earlier revision.'],
  ['member URLs are invalid', 'http://HOST:PORT'],
  ['unhealthy cluster', 'Start or remove the members'],
  ['too many learner', '--max-learners'],
  ['in sync with leader', 'has caught up'],
  ['space exceeded', 'Maintenance'],
])('"%s" has a next step', (part, step) => {
  expect(withNextStep(messages.find((message) => message.includes(part)) ?? '')).toContain(step)
})

test('an error that has its own advice gets no second one', () => {
  const message = 'The outcome is unknown. Try again to find out. Cause: etcdserver: no leader'
  expect(withNextStep(message)).toBe(message)
})
