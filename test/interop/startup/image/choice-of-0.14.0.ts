/** A model of the data directory that the image of 0.14.0 selects. */
import {
  BITNAMI_DATA,
  type Container,
  IMAGE_DATA,
  OLD_BITNAMI_DATA,
  OTHER_DATA,
} from './containers.js'

/** Undefined if the member stops. */
export function choiceOf0140(container: Container): string | undefined {
  const { mode, root, home } = container
  const hasData = (path: string) => container.data.includes(path)
  const isMounted = (path: string) => [...container.volumes, ...container.tmpfs].includes(path)
  const isRoot = container.writable.includes('/')

  if (mode === 'file' && !hasData(root) && !isMounted(root) && !isMounted(home)) {
    if (isMounted(BITNAMI_DATA) || (isMounted(IMAGE_DATA) && !isRoot)) return undefined
  }
  if (mode === 'file' || mode === 'relative') {
    const found = [root, home].find(hasData) ?? [root, home].find(isMounted)
    return found ?? (isRoot || container.existing.includes(root) ? root : home)
  }

  const preferred = mode === 'entrypoint' ? IMAGE_DATA : root
  if (hasData(preferred)) return preferred
  const paths = [BITNAMI_DATA, OLD_BITNAMI_DATA, home, root]
  if (mode === 'entrypoint' || !isRoot) paths.push(IMAGE_DATA)
  const withData = paths.filter(hasData)
  if (withData.length > 0)
    return withData.length > 1 || isMounted(preferred) ? undefined : withData[0]
  if (hasData(OTHER_DATA)) return undefined
  if (isMounted(preferred)) return preferred
  const mounted = paths.filter(isMounted)
  if (mounted.length > 1) return undefined
  return mounted[0] ?? (mode === 'entrypoint' || isRoot ? preferred : home)
}
