import type { ObservedService, Observer, RecoveryState, ServiceState } from "./observer.ts";

/**
 * Calls its observers one at a time. As with a test's hooks, they go in their order before the fault, and in reverse
 * order after it.
 */
export class ObserverGroup implements Required<Omit<Observer, "service">> {
  readonly #observers: Observer[] = [];
  readonly #cleanup = new AsyncDisposableStack();

  add(observer: Observer): void {
    this.#observers.push(observer);
    this.#cleanup.defer(async () => observer[Symbol.asyncDispose]?.());
  }

  /** All observers' services as one. Undefined if there is none. */
  get service(): ObservedService | undefined {
    const services = this.#observers.flatMap(({ service }) => service ?? []);
    if (services.length === 0) return undefined;

    const limits = services.map(({ limit }) => limit);
    return {
      limit: limits.reduce((longest, limit) => (limit.minMs > longest.minMs ? limit : longest)),
      awaitWorking: async (...args) => {
        const states = await Promise.all(services.map(async (service) => service.awaitWorking(...args)));
        return worstOf(states);
      },
    };
  }

  async beforeBackup(): Promise<void> {
    for (const observer of this.#observers) await observer.beforeBackup?.();
  }

  async afterBackup(): Promise<void> {
    for (const observer of this.#observers) await observer.afterBackup?.();
  }

  async duringWarmUp(): Promise<void> {
    for (const observer of this.#observers) await observer.duringWarmUp?.();
  }

  async beforeFault(): Promise<void> {
    for (const observer of this.#observers) await observer.beforeFault?.();
  }

  afterFault(): void {
    for (const observer of this.#observers.toReversed()) observer.afterFault?.();
  }

  afterRunbook(): void {
    for (const observer of this.#observers.toReversed()) observer.afterRunbook?.();
  }

  async afterRecovery(): Promise<void> {
    for (const observer of this.#observers.toReversed()) await observer.afterRecovery?.();
  }

  async afterReadBack(recovery: RecoveryState): Promise<void> {
    for (const observer of this.#observers.toReversed()) await observer.afterReadBack?.(recovery);
  }

  async betweenRestarts(): Promise<void> {
    for (const observer of this.#observers.toReversed()) await observer.betweenRestarts?.();
  }

  async afterRestart(): Promise<void> {
    for (const observer of this.#observers.toReversed()) await observer.afterRestart?.();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cleanup.disposeAsync();
  }
}

function worstOf(states: readonly ServiceState[]): ServiceState {
  const failed = states.find(({ holds }) => holds === false);
  const unknown = states.find(({ holds }) => holds === null);
  return failed ?? unknown ?? { holds: true, problems: [] };
}
