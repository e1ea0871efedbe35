/** Returns the value for the size that TIDEGATE_SIZE names. */
export function sized(small, usual, large) {
  const values = { small, usual, large };
  const size = process.env.TIDEGATE_SIZE || "usual";
  if (!Object.hasOwn(values, size)) throw new Error(`TIDEGATE_SIZE must be small, usual or large, not \`${size}\``);
  return values[size];
}
