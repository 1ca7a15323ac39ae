/** nginx as a gRPC proxy without `keepalive`, so that it opens a connection for each call. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { scratchFile } from '../lib/scratch.mjs'
import { freePort, sleep } from '../lib/servers.mjs'

const START_MS_MAX = 10_000
const TEMPORARY_PATHS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']

const configuration = (port, upstreamPort) => `
daemon off;
master_process off;
pid nginx.pid;
events { worker_connections 4096; }
http {
  access_log off;
  ${TEMPORARY_PATHS.map((name) => `${name}_temp_path ${name};`).join(' ')}
  keepalive_requests 1000000;
  server {
    listen 127.0.0.1:${port} http2;
    location / { grpc_pass 127.0.0.1:${upstreamPort}; }
  }
}
`

/**
 * Runs nginx from the PATH before `upstreamPort`, and stops it when `work` has finished.
 * @template T
 * @param {number} upstreamPort
 * @param {(port: number) => Promise<T>} work receives the port of nginx
 * @returns {Promise<T>}
 */
export async function withNginx(upstreamPort, work) {
  const directory = mkdtempSync(scratchFile(`nginx-${process.pid}-`))
  const port = await freePort()
  writeFileSync(join(directory, 'nginx.conf'), configuration(port, upstreamPort))
  const child = spawn('nginx', ['-p', directory, '-c', 'nginx.conf', '-e', 'stderr'], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  await once(child, 'spawn')
  try {
    // nginx writes this file once it listens.
    const untilMs = performance.now() + START_MS_MAX
    while (!existsSync(join(directory, 'nginx.pid'))) {
      if (child.exitCode !== null || performance.now() > untilMs)
        throw new Error('nginx did not start')
      await sleep(10)
    }
    return await work(port)
  } finally {
    child.kill('SIGKILL')
  }
}
