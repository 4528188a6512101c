/** Writers and readers must hash values the same way. */
import { hash } from "node:crypto";

export function hashValue(value: string | Uint8Array): string {
  return hash("sha256", value, "hex").slice(0, 32);
}
