import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { seededRandom } from "../../core/index.ts";
import type { OperationOutcome } from "../../ledger/index.ts";
import { clientKeys, type PlannedRequest } from "./clients.ts";

const outcomes = fc.constantFrom<OperationOutcome>("acknowledged", "refused", "unknown");
const keysOf = (request: PlannedRequest): readonly string[] => request.writes.map((write) => write.key);
const acknowledgedAt = (revision: string): { readonly outcome: "acknowledged"; readonly revision: string } => ({
  outcome: "acknowledged",
  revision,
});

describe("clientKeys", () => {
  it("never overlaps writes to a key, or reuses a key after an unknown outcome", () => {
    fc.assert(
      fc.property(
        fc.integer(),
        fc.array(fc.record({ settleFirst: fc.boolean(), outcome: outcomes }), { maxLength: 300 }),
        (seed, steps) => {
          const keys = clientKeys("c1", seededRandom(seed));
          const inFlight: PlannedRequest[] = [];
          const retired = new Set<string>();

          for (const { settleFirst, outcome } of steps) {
            const settled = settleFirst ? inFlight.shift() : undefined;
            if (settled !== undefined) {
              keys.endWrite(settled, { outcome, revision: outcome === "acknowledged" ? "7" : null }, null);
              if (outcome === "unknown") for (const key of keysOf(settled)) retired.add(key);
            }

            const request = keys.planWrite();
            const used = keysOf(request);
            expect(new Set(used).size).toBe(used.length);

            for (const key of used) {
              expect(inFlight.flatMap(keysOf)).not.toContain(key);
              expect(retired).not.toContain(key);
            }

            inFlight.push(request);
          }
        },
      ),
    );
  });

  it("mixes creates, overwrites, deletes, transactions and conditional writes", () => {
    const keys = clientKeys("c1", seededRandom(1));
    const seen = { new: 0, overwrite: 0, delete: 0, transaction: 0, guarded: 0 };
    const known = new Set<string>();

    for (let turn = 0; turn < 1000; turn++) {
      const request = keys.planWrite();
      if (request.writes.length > 1) seen.transaction++;
      if (request.onlyIf !== null) seen.guarded++;

      for (const { op, key } of request.writes) {
        const kindOfPut = known.has(key) ? "overwrite" : "new";
        seen[op === "delete" ? "delete" : kindOfPut]++;
        known.add(key);
      }

      keys.endWrite(request, acknowledgedAt(String(turn)), null);
    }

    expect(seen.new).toBeGreaterThan(500);
    expect(seen.overwrite).toBeGreaterThan(200);
    expect(seen.delete).toBeGreaterThan(50);
    expect(seen.transaction).toBeGreaterThan(50);
    expect(seen.guarded).toBeGreaterThan(20);
  });

  it("makes conditional writes expect the key's last known revision", () => {
    fc.assert(
      fc.property(fc.integer(), (seed) => {
        const keys = clientKeys("c1", seededRandom(seed));
        const revisionByKey = new Map<string, string>();
        for (let turn = 1; turn < 200; turn++) {
          const request = keys.planWrite();
          if (request.onlyIf !== null) {
            const { key, revision } = request.onlyIf;
            expect(request.writes).toEqual([{ op: "put", key }]);
            expect(revision).toBe(revisionByKey.get(key));

            // Every second condition fails, and reports another revision.
            if (turn % 2 === 0) {
              const found = { outcome: "acknowledged", revision: `1${turn}`, value: "v", reason: null } as const;
              keys.endWrite(request, { outcome: "refused", revision: null }, found);
              revisionByKey.set(key, `1${turn}`);
              continue;
            }
          }

          keys.endWrite(request, acknowledgedAt(String(turn)), null);
          for (const { op, key } of request.writes) revisionByKey.set(key, op === "put" ? String(turn) : "0");
        }
      }),
    );
  });

  it("offers a key for cross-client reads once its write has ended, even with an unknown outcome", () => {
    const keys = clientKeys("c1", seededRandom(3));
    expect(keys.planCrossClientRead()).toBeNull();
    const request = keys.planWrite();
    expect(keys.planCrossClientRead()).toBeNull();
    keys.endWrite(request, { outcome: "unknown", revision: null }, null);
    expect(keysOf(request)).toContain(keys.planCrossClientRead());
    expect(keys.planRead()).toBeNull();
  });

  it("plans the same writes for the same seed", () => {
    const plan = (): readonly PlannedRequest[] => {
      const keys = clientKeys("c1", seededRandom(42));
      return Array.from({ length: 50 }, () => {
        const request = keys.planWrite();
        keys.endWrite(request, acknowledgedAt("7"), null);
        return request;
      });
    };
    expect(plan()).toEqual(plan());
  });
});
