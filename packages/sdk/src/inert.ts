// Keeps what contracts and servers say from steering a terminal, as the Go package inert does.

/** Replaces each control character with its escape, such as `\u001b`. */
export function inert(text: string): string {
  return text.replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
