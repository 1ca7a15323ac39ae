/** The worker of `PasswordThreads`: runs one bcrypt job at a time. */
import { parentPort } from 'node:worker_threads'
import { compareSync, genSaltSync, hashSync } from 'bcryptjs'
import { invariant } from '../../base/invariant.js'
import type { PasswordJob } from './password-queue.js'

/** A salt with Go's `2a` prefix. The library's `2b` denotes the same algorithm. */
const goSalt = (cost: number): string => genSaltSync(cost).replace(/^\$2b\$/, '$2a$')

invariant(parentPort !== null, 'runs as a worker thread')
const port = parentPort
port.on('message', (job: PasswordJob) => {
  port.postMessage(
    job.kind === 'hash'
      ? hashSync(job.password, goSalt(job.cost))
      : compareSync(job.password, job.hash),
  )
})
