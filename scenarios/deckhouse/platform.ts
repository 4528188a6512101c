/** Deckhouse's control plane has kubeadm's layout. Its own controllers do not run (docs/reference/platforms.md). */
import { kind, type KindOptions, type Platform } from "drillbook";
import { definePlatform } from "drillbook/extend";

export function deckhouse(options: KindOptions): Platform {
  const base = kind({ workers: 0, ...options });
  const d8 = { file: new URL("commands/d8", import.meta.url) };

  return definePlatform({
    ...base,
    name: "deckhouse",
    standIns: [...(base.standIns ?? []), "kubeadm for Deckhouse", "kubectl for d8"],
    programs: { ...base.programs, d8 },
    commands: ["d8 k ..."],
  });
}
