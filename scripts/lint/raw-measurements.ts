/**
 * The lint rule `boundaries/raw-measurements`. It keeps the code that renders a result away from its raw measurements,
 * so that all formats tell the same story. .oxlintrc.json says where it applies.
 */

const FIELD = "measurements";
const MESSAGE = "Take a run's recovery time, data loss and downtime from figuresOf(result), not from its measurements.";

export interface NamedNode {
  readonly name?: string;
  readonly value?: unknown;
}

export interface RawMeasurementsContext {
  report(problem: { readonly message: string; readonly node: NamedNode }): void;
}

function create(context: RawMeasurementsContext): Readonly<Record<string, (node: never) => void>> {
  const check = (key: NamedNode | undefined): void => {
    if (key !== undefined && (key.name ?? key.value) === FIELD) context.report({ message: MESSAGE, node: key });
  };

  return {
    MemberExpression: ({ property }: { readonly property: NamedNode }) => check(property),
    ObjectPattern: ({ properties }: { readonly properties: readonly { readonly key?: NamedNode }[] }) => {
      for (const { key } of properties) check(key);
    },
  };
}

export const rawMeasurements = { create };
