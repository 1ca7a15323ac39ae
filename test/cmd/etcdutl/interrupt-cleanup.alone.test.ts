// Goal: `nohup etcdctl snapshot restore` keeps its files after a hangup, because it continues.
// Method: this process ignores SIGHUP as bin/nohup.js does, and emits the signal's event.
import { expect, onTestFinished, test, vi } from 'vitest'

test('an ignored SIGHUP does not run the cleanup', async () => {
  const ignore = (): void => {}
  process.on('SIGHUP', ignore)
  onTestFinished(() => void process.off('SIGHUP', ignore))
  vi.resetModules()
  const { withInterruptCleanup } = await import(
    '../../../src/cmd/etcdutl/context/interrupt-cleanup.js'
  )
  const cleanUp = (): never => {
    throw new Error('the files were removed')
  }
  const hangUp = async (): Promise<boolean> => process.emit('SIGHUP', 'SIGHUP')
  await expect(withInterruptCleanup(cleanUp, hangUp)).resolves.toBe(true)
})
