/** Thrown when a cluster violates one of its guarantees. */
export class Violation extends Error {
  override readonly name: string = 'Violation';
  /** Name of the property or checker that detected the violation. */
  readonly property: string;

  constructor(property: string, detail: string) {
    super(`${property}: ${detail}`);
    this.property = property;
  }
}

/** Throws a violation of the property if `holds` is false. `detail` is called only in that case. */
export function claim(holds: boolean, property: string, detail: () => string): asserts holds {
  if (!holds) throw new Violation(property, detail());
}

/** Formats a value for a violation message, decoding byte arrays as text. */
export function toText(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    each instanceof Uint8Array ? new TextDecoder().decode(each) : each,
  );
}
