/**
 * Phrases that state machines write into records, or into results that sessions retain, each with its wording for
 * people. The stored wording cannot change: nodes of different releases must compute identical states.
 */
export const STORED_PHRASES: readonly (readonly [stored: string, shown: string])[] = [
  [
    'somebody who administers rights can give a role for it',
    'ask an administrator for a role that allows it',
  ],
  ['log in, or show a token', 'log in, or provide a token'],
  ['afterwards nobody could administer the cluster', 'this would leave the cluster without an administrator'],
  [
    'the token has ended, was taken back, or is not of this cluster',
    'the token has expired, was revoked, or belongs to another cluster',
  ],
  ['its worker ended, or did not answer in time', 'its worker exited or timed out'],
  ['it did not answer for ', 'it did not respond for '],
  [' took its place', ' replaced it'],
  [' would take its place', ' would replace it'],
  ['pieces come back only from', 'units return to stock only from'],
  [' pieces can come back', ' units can return to stock'],
  [' pieces of product ', ' units of product '],
  [' pieces of one product', ' units of one product'],
  [' pieces cannot be written off', ' units cannot be written off'],
  [' pieces can be supplied', ' units can be supplied'],
];

/** Returns a text that may come from the replicated state, worded for people. Not for output that scripts read. */
export function rewordStored(text: string): string {
  return STORED_PHRASES.reduce((result, [stored, displayed]) => result.replaceAll(stored, displayed), text);
}
