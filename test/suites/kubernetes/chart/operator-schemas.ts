// The CustomResourceDefinitions of cert-manager and the Prometheus operator, from their Go modules. The test cluster has no
// registry, so the operators themselves do not run.
import { join } from 'node:path'
import { kubectl } from '../support/cluster.js'
import { run } from '../support/command.js'

const SCHEMAS = {
  'github.com/cert-manager/cert-manager@v1.21.3': [
    'deploy/crds/cert-manager.io_certificates.yaml',
    'deploy/crds/cert-manager.io_issuers.yaml',
  ],
  'github.com/prometheus-operator/prometheus-operator@v0.92.1': [
    'example/prometheus-operator-crd/monitoring.coreos.com_prometheusrules.yaml',
    'example/prometheus-operator-crd/monitoring.coreos.com_servicemonitors.yaml',
  ],
}

/** Makes the API server validate the kinds that the chart can render for these operators. Needs Go. */
export async function installOperatorSchemas(): Promise<void> {
  for (const [module, files] of Object.entries(SCHEMAS)) {
    const { Dir: directory } = JSON.parse(await run('go', ['mod', 'download', '-json', module]))
    const paths = files.map((file) => `--filename=${join(directory, file)}`)
    await kubectl(['apply', '--server-side', ...paths])
  }
  await kubectl(['wait', '--for=condition=Established', 'crd', '--all', '--timeout=2m'])
}
