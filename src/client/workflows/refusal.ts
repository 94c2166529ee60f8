/** An error that dead-letters a run, even if the handler catches it. */
export class Refusal extends Error {}
