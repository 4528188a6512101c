/** The limits on users' files. docs/reference/files.md states the same numbers. */
export const LIMITS = {
  /** A file that Drillbook parses, such as a runbook, a plan or a unit. */
  textBytes: 5e6,
  /** A file that Drillbook passes on to the machines: a manifest, or any file of a site's host. */
  dataBytes: 100e6,
  /** The levels of YAML's lists and maps, and of Markdown's lists and quotations. Far more would overflow a parser's stack. */
  nesting: 100,
  /** The files and directories below a site's hosts/. A symlink counts with all that it leads to. */
  siteEntries: 10_000,
  /** The files that are copied with a script, or from the repository to the workstation. */
  copiedFiles: 20_000,
  /** The size of those copied files together, and also of a site's files together. */
  totalBytes: 1e9,
  /** The time to analyze one runbook. A long one takes about a second. */
  readMs: 30_000,
} as const;
