// An S3 server in the test cluster: s3rver from this checkout's node_modules, which the nodes can read.
import { join } from 'node:path'
import { apply, kubectl } from '../support/cluster.js'
import { ROOT } from '../support/command.js'
import type { Image } from '../support/images.js'

/** The content of a Secret with the only credentials that s3rver accepts. */
export const S3_CREDENTIALS = { AWS_ACCESS_KEY_ID: 'S3RVER', AWS_SECRET_ACCESS_KEY: 'S3RVER' }

/** The chart's values for this server. The release's namespace needs the Secret `s3`. */
export const S3_VALUES = {
  bucket: 'backups',
  prefix: 'plain',
  region: 'us-east-1',
  endpoint: 'http://s3.default.svc:4569',
  secretName: 's3',
}

/** Starts the server with an empty bucket. The image provides Node.js. */
export async function startS3(image: Image): Promise<void> {
  const metadata = { name: 's3', namespace: 'default', labels: { app: 's3' } }
  const container = {
    name: 's3',
    image: image.name,
    // s3rver encrypts its continuation tokens with DES.
    command: ['node', '--openssl-legacy-provider', '/node_modules/s3rver/bin/s3rver.js'],
    args: [
      ...['--directory=/tmp', '--address=0.0.0.0', '--port=4569', '--silent'],
      ...['--no-vhost-buckets', '--configure-bucket', S3_VALUES.bucket],
    ],
    readinessProbe: { tcpSocket: { port: 4569 }, periodSeconds: 2 },
    volumeMounts: [{ name: 'modules', mountPath: '/node_modules', readOnly: true }],
  }
  const volumes = [{ name: 'modules', hostPath: { path: join(ROOT, 'node_modules') } }]
  const service = { selector: metadata.labels, ports: [{ port: 4569 }] }
  await apply(
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [container], volumes } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: service },
  )
  await kubectl(['wait', '--for=condition=Ready', 'pod/s3', '--timeout=5m'])
}
