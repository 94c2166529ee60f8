/** Whether a destination is an address such as `s3://bucket/prefix`, and not a path. */
export function isS3Address(destination: string): boolean {
  return /^s3:\/\//i.test(destination);
}
