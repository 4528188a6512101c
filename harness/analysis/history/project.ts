/** What the history knows about the project's drills as they are now, apart from their runs. */
import type { DrillDigests } from "../../ledger/index.ts";

/** A drill of the project. It has only its id if its module does not load. */
export interface ProjectDrill {
  readonly id: string;
  readonly title?: string;
  readonly rtoMs?: number;
  readonly fault?: ProjectFault;
  readonly cluster?: ProjectCluster;
  /** Undefined if the drill, its runbook or its site cannot be read. */
  readonly digests?: DrillDigests;
  /** Undefined unless the runbook is Markdown. */
  readonly runbook?: ProjectRunbook | undefined;
}

/** A fault, by the name of the function that made it. */
export interface ProjectFault {
  readonly name: string;
  /** How many of the members it hits, if it has `targets`. */
  readonly extent: "all" | "majority" | "minority" | undefined;
}

/** The cluster that a drill runs on. */
export interface ProjectCluster {
  readonly platform: string;
  /** The site's folder, from the project's. Undefined for Drillbook's default machines. */
  readonly site: string | undefined;
  /** Whether the site decides how many members there are. */
  readonly hasOwnHosts: boolean;
  readonly memberCount: number;
  readonly hasCertificates: boolean;
}

/** A Markdown runbook, as one drill's plan runs it. */
export interface ProjectRunbook {
  readonly file: string;
  readonly sha256: string;
  /** The sections that have commands. The commands above the first heading have no heading. */
  readonly sections: readonly {
    readonly heading: string | undefined;
    readonly line: number;
    readonly isRun: boolean;
  }[];
}
