/**
 * Measures the steps of a member's main thread: the CPU time that the thread uses while one
 * `GET /version` waits. The probe has its own thread, so that the load generator cannot delay it.
 */
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'

const PAUSE_MS = 5

async function probe({ port, pid }) {
  const cpuMs = () => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10) / 1e6
  const socket = connect({ port, host: '127.0.0.1', noDelay: true })
  let isAsked = false
  parentPort.on('message', () => {
    isAsked = true
  })
  for (let longestMs = 0; ; await sleep(PAUSE_MS)) {
    const [wasAsked, beforeMs] = [isAsked, cpuMs()]
    socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n')
    await once(socket, 'data')
    longestMs = Math.max(longestMs, cpuMs() - beforeMs)
    if (!wasAsked) continue
    parentPort.postMessage(longestMs)
    isAsked = false
    longestMs = 0
  }
}
if (!isMainThread) await probe(workerData)

export function startProbe({ port, child: { pid } }) {
  const worker = new Worker(new URL(import.meta.url), { workerData: { port, pid } })
  const takeLongestMs = async () => {
    worker.postMessage('report')
    return (await once(worker, 'message'))[0]
  }
  return {
    /** Runs `work`, and returns its result with the longest step and the peak resident memory. */
    async during(work, hasWritten) {
      await takeLongestMs()
      // This resets the peak.
      writeFileSync(`/proc/${pid}/clear_refs`, '5')
      const startedMs = performance.now()
      const result = await work()
      const seconds = (performance.now() - startedMs) / 1000
      // Watch events and the backend flush follow the response to a write.
      if (await hasWritten()) await sleep(1200)
      const stepMs = await takeLongestMs()
      const peakKibibytes = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]
      return { result, seconds, stepMs, peakMebibytes: peakKibibytes / 1024 }
    },
    stop: () => worker.terminate(),
  }
}
