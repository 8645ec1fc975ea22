// Remembers which transactions an operator has read, so that nobody encrypts them in the belief that they are secret.
import type { Bundle } from './types.js'

// Items stay the same objects when a bundle is copied or extended, and are forgotten with it.
const shown = new WeakSet<object>()

export function markShown({ items }: Bundle): void {
  for (const item of items) if (!item.relay) shown.add(item)
}

export function wasShown(item: object): boolean {
  return shown.has(item)
}
