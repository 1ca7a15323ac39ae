// Loaded into a member by restore-drills.test.ts: its wall clock is off by what the file of CLOCK_FILE says, in ms.
const { readFileSync } = require('node:fs')

const { now } = Date
const READ_EVERY_MS = 10
let offsetMs = 0
let readMs = 0
Date.now = () => {
  const real = now()
  if (Math.abs(real - readMs) > READ_EVERY_MS) {
    readMs = real
    offsetMs = Number(readFileSync(process.env.CLOCK_FILE, 'utf8'))
  }
  return real + offsetMs
}
