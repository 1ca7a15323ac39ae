/** Interactive elements are replaced, not patched, because their listeners may be stale. */
const INTERACTIVE = 'button, input, select, textarea'

/**
 * Updates an element's children in place. Unchanged nodes keep their focus and selection. An
 * element is never patched into one with a different `data-key`.
 */
export function patch(region: Element, children: readonly (Node | string)[]): void {
  const wanted = document.createElement('div')
  wanted.append(...children)
  patchChildren(region, wanted)
}

function patchChildren(old: Element, wanted: Element): void {
  const [before, after] = [[...old.childNodes], [...wanted.childNodes]]
  if (before.length !== after.length) {
    old.replaceChildren(...after)
    return
  }
  before.forEach((node, at) => {
    const other = after[at]
    if (other !== undefined && !node.isEqualNode(other)) patchNode(node, other)
  })
}

function patchNode(old: ChildNode, wanted: ChildNode): void {
  const areAlike =
    old instanceof HTMLElement &&
    wanted instanceof HTMLElement &&
    old.tagName === wanted.tagName &&
    old.dataset.key === wanted.dataset.key &&
    !old.matches(INTERACTIVE)
  if (!areAlike) {
    old.replaceWith(wanted)
    return
  }
  for (const name of old.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) old.removeAttribute(name)
  }
  for (const { name, value } of wanted.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value)
  }
  patchChildren(old, wanted)
}
