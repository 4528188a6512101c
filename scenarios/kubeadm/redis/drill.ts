/** A Redis with an append-only file loses its volume, and is restored from an RDB snapshot. */
import { defineCases, kind, loseVolume } from "drillbook";
import { FROM_BACKUP, SHORT_WAITS } from "../shared.ts";
import { CARTS } from "./application.ts";

export default defineCases(
  {
    ...FROM_BACKUP,
    cluster: kind({
      workers: 0,
      charts: [{ path: "chart", release: "carts", namespace: "carts", values: ["drill-values.yaml"] }],
    }),
    application: CARTS,
    fault: loseVolume("carts/data"),
  },
  {
    "volume-lost": {
      title: "Redis loses its volume, and is restored from a snapshot",
      proves: "that a snapshot in place of the append-only file brings back every key from before the backup",
    },
    "ignored-snapshot": {
      ...SHORT_WAITS,
      title: "Redis loses its volume, and dump.rdb is copied back",
      proves: "that Redis ignores a restored dump.rdb and starts empty if appendonly is on",
      runbook: "copy-dump.md",
      // The drill waits this long for the missing keys.
      objectives: { rto: "1m", rpo: "1h" },
      expected: {
        kind: "failed",
        findings: ["application-data-kept"],
        reason: "with appendonly on, Redis loads only its append-only file",
        docsHeading: "Redis ignores a restored snapshot",
        corrected: { runbook: "runbook.md", settings: {} },
      },
    },
  },
);
