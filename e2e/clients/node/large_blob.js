import { sized } from "../../harness/sizes.mjs";

// 50 MB take these clients up to minutes (`@tursodatabase/serverless` copies what it has of a line
// for each 64 KiB that arrive), so a smaller blob is the default.
const BYTES = sized(3_000_000, 3_000_000, 50_000_000);

export function largeBlob() {
  return new Uint8Array(BYTES).map((_, i) => (i * 31) & 255);
}
