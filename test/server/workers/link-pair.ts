/** Both ends of a link in one thread. Wake-ups are delivered in a later event-loop iteration. */

import { FrameLink, type Wakeup } from '../../../src/server/workers/frame-link.js'
import type { FrameReceiver } from '../../../src/server/workers/frame-reader.js'
import { RingReader, RingWriter, ringMemory } from '../../../src/server/workers/ring-buffer.js'

export interface LinkPair {
  readonly thread: FrameLink
  readonly member: FrameLink
  /** How often each was woken. */
  readonly rings: { thread: number; member: number }
}

export function linkPair(
  receivers: { readonly thread: FrameReceiver; readonly member: FrameReceiver },
  ringBytes = 4096,
): LinkPair {
  const [up, down] = [ringMemory(ringBytes), ringMemory(ringBytes)]
  const rings = { thread: 0, member: 0 }
  const listeners = { thread: () => undefined, member: () => undefined } as Record<
    'thread' | 'member',
    () => void
  >
  const bellTo = (other: 'thread' | 'member', own: 'thread' | 'member'): Wakeup => ({
    wake: () => {
      rings[other]++
      setImmediate(() => listeners[other]())
    },
    onWake: (listener) => {
      listeners[own] = listener
    },
  })
  const thread = new FrameLink({
    incoming: new RingReader(down),
    outgoing: new RingWriter(up),
    wakeup: bellTo('member', 'thread'),
    onFrame: receivers.thread,
  })
  const member = new FrameLink({
    incoming: new RingReader(up),
    outgoing: new RingWriter(down),
    wakeup: bellTo('thread', 'member'),
    onFrame: receivers.member,
  })
  thread.start()
  member.start()
  return { thread, member, rings }
}
