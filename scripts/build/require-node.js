// Under an older Node, the bundle would fail with a syntax error or a missing export.
if (process.versions.node.localeCompare("24.4.0", "en", { numeric: true }) < 0) {
  throw new Error(
    `Importing Drillbook needs Node 24.4.0 or later, and this is ${process.versions.node}. Its command works from Node 20.`,
  );
}
