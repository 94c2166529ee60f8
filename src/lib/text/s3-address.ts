/** Whether a destination is an address such as `s3://bucket/prefix`, and not a path. */
export function isS3Address(place: string): boolean {
  return /^s3:\/\//i.test(place);
}
