import { type Child, present } from './elements.js'

/** Only nodes with the same identity are patched into each other. */
const identityOf = (node: Node): string =>
  node instanceof HTMLElement
    ? [
        node.tagName,
        node.className,
        node.dataset.key,
        node.matches('button') && node.textContent,
      ].join()
    : node.nodeName

/**
 * Updates an element's children in place, so that they keep their focus and selection. A node that
 * is already a child stays as it is. Any other node is copied into an old one if there is one with
 * the same tag, class and `data-key`, so the caller must not keep a reference to it.
 */
export function patch(region: Element, children: readonly Child[]): void {
  const wanted = present(children).map((one) => (typeof one === 'string' ? new Text(one) : one))
  const unused = new Set<Node>(region.childNodes)
  const kept = new Set(wanted.filter((node) => unused.delete(node)))
  const spares = new Map<string, Node[]>()
  for (const node of unused) {
    const identity = identityOf(node)
    if (spares.get(identity)?.push(node) === undefined) spares.set(identity, [node])
  }
  const nodes = wanted.map((node) => {
    const old = kept.has(node) ? undefined : spares.get(identityOf(node))?.shift()
    if (old === undefined) return node
    unused.delete(old)
    copyInto(old, node)
    return old
  })
  for (const node of unused) region.removeChild(node)
  let next = region.firstChild
  for (const node of nodes) {
    if (node === next) next = next.nextSibling
    else region.insertBefore(node, next)
  }
}

function copyInto(old: Node, wanted: Node): void {
  if (!(old instanceof HTMLElement && wanted instanceof HTMLElement)) {
    if (old.nodeValue !== wanted.nodeValue) old.nodeValue = wanted.nodeValue
    return
  }
  for (const name of old.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) old.removeAttribute(name)
  }
  for (const { name, value } of wanted.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value)
  }
  old.onclick = wanted.onclick
  patch(old, [...wanted.childNodes])
}
