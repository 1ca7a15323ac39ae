/** The default `--etcd-prefix` of the Kubernetes API server. */
const ROOT = '/registry/'

interface KubernetesKey {
  /** `pods`, `services/specs`, or with a group: `monitoring.coreos.com/prometheuses`. */
  readonly resource: string
  /** Undefined for cluster-scoped objects, such as nodes. */
  readonly namespace: string | undefined
}

/** Extracts resource and namespace from a key. Returns undefined if it is not a Kubernetes key. */
export function parseKubernetesKey(key: string): KubernetesKey | undefined {
  if (!key.startsWith(ROOT)) return undefined
  const parts = key.slice(ROOT.length).split('/')
  const [first = ''] = parts
  const resourceParts = first.includes('.') || first === 'services' ? 2 : 1
  // The last part is the name of the object.
  if (parts.length <= resourceParts) return undefined
  const resource = parts.slice(0, resourceParts).join('/')
  const namespace = parts.length > resourceParts + 1 ? parts[resourceParts] : undefined
  return { resource, namespace }
}
