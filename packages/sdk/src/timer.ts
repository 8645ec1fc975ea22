/** A timer of more milliseconds fires at once. */
const longestTimer = 2 ** 31 - 1

/** Starts the timer of an option `timeout`. 0 is no limit, and so are `Infinity` and other times of over 24 days. */
export function startTimeout(milliseconds: number, onEnd: () => void): ReturnType<typeof setTimeout> | undefined {
  return milliseconds > 0 && milliseconds <= longestTimer ? setTimeout(onEnd, milliseconds) : undefined
}
