import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";

export const skipHashCheck: Mistake = {
  id: "skip-hash-check",
  source: RECOVERY,

  note({ before, restoresSnapshot, text }) {
    if (!restoresSnapshot || !text.includes("--skip-hash-check")) return undefined;

    const isDatabaseFile = before.includes("snap/db") || text.includes("snap/db");
    if (isDatabaseFile) return undefined;

    return {
      severity: "note",
      message: "--skip-hash-check accepts a damaged snapshot.",
      fix: "Only a copied member/snap/db needs it; otherwise remove it.",
    };
  },
};
