// Goal: a timeout beyond the eight digits of `grpc-timeout` is usable. Method: a call to a member in this process.
import { expect, onTestFinished, test } from 'vitest'
import { connect } from '../../src/client/index.js'
import { startWith } from '../config/every-flag/running.js'

test('a call with a timeout of 290 years succeeds', async () => {
  const { url } = await startWith([])
  const client = connect({ endpoints: [url], timeoutMs: 2_562_047 * 3_600_000 })
  onTestFinished(() => client.close())
  await expect(client.put('a', 'b')).resolves.toBeDefined()
})
