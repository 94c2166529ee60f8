/** A value whose type a test cannot know, such as a document of a generated schema. */
// oxlint-disable-next-line typescript/no-explicit-any -- the assertions check these values
export type Untyped = any;
