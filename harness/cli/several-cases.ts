/** Signals that the requested scenario has several cases. The caller then runs each. */
export class SeveralCases extends Error {
  override readonly name = "SeveralCases";
  /** The full names. */
  readonly drillIds: readonly string[];

  constructor(drillIds: readonly string[]) {
    super(`This scenario has several drills: ${drillIds.join(", ")}`);
    this.drillIds = drillIds;
  }
}
