// Runs Helm on the chart in examples/helm, without a cluster.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { ROOT } from './member-process.js'
import { placeOf } from './requirements.js'

/** The directory of the chart. */
export const CHART = join(ROOT, 'examples/helm/etcd-server')

/** Runs Helm with these values, which override those of other files. Rejects with its output if it fails. */
export function helm(args: readonly string[], values: object = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, KUBECONFIG: '/dev/null' }
    const child = execFile(placeOf('helm'), [...args, '--values=-'], { env }, (error, stdout) =>
      error === null ? resolve(stdout) : reject(new Error(`${error.message}${stdout}`)),
    )
    child.stdin?.on('error', reject).end(JSON.stringify(values))
  })
}

/** The objects of the release `db` in the namespace `apps`, by `Kind/name`. */
export async function render(
  values: object,
  flags: readonly string[] = [],
): Promise<ReadonlyMap<string, unknown>> {
  const text = await helm(['template', 'db', CHART, '--namespace=apps', ...flags], values)
  const objects = new Map<string, unknown>()
  for (const document of parseAllDocuments(text)) {
    // Helm accepts duplicate keys, but the API server does not.
    if (document.errors.length > 0) throw new AggregateError(document.errors, 'invalid YAML')
    objects.set(`${document.get('kind')}/${document.getIn(['metadata', 'name'])}`, document.toJS())
  }
  return objects
}

/** The fields of a container that the tests read. */
export interface Container {
  readonly command: readonly string[]
  readonly args: readonly string[]
  readonly env: readonly { readonly name: string; readonly value?: string }[]
}

/** The first container of a rendered StatefulSet or Job. */
export const containerOf = (workload: unknown): Container =>
  (workload as { spec: { template: { spec: { containers: [Container] } } } }).spec.template.spec
    .containers[0]
