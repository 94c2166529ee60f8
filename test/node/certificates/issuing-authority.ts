import type { KeyedCertificate } from '../../../src/lib/x509/issue-certificate.ts';

/** A company's intermediate CA, signed by another CA. It is valid for a hundred years, and only for tests. */
export const ISSUING_CA: KeyedCertificate = {
  cert: `-----BEGIN CERTIFICATE-----
MIIBmDCCAT2gAwIBAgIUYAGS3E4QT9VrquTQbJKI2kCuExowCgYIKoZIzj0EAwIw
EjEQMA4GA1UEAwwHQ29tcGFueTAgFw0yNjEyMjMxOTI3NDZaGA8yMTI2MTEyOTE5
Mjc0NlowHjEcMBoGA1UEAwwTUHJvamVrdGUgZsO8ciBLw7ZsbjBZMBMGByqGSM49
AgEGCCqGSM49AwEHA0IABHxsyRdx89e+TAE4ei0oXqVt7RbhsrmR7QhA/73M7071
q2cFWz9PmgDEnuFTOevFUdIVPrjHeYFYYa7HjtcIbnejYzBhMA8GA1UdEwEB/wQF
MAMBAf8wDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBSOnRiW1S9bjpyPWveicXZ6
xDm/sDAfBgNVHSMEGDAWgBS0a/9t/WBNi+5/FeryCsxOtqGmZzAKBggqhkjOPQQD
AgNJADBGAiEAp7UImMSlyTo8T2C811BqxuWqQPZJTVmstuR6elXfrYMCIQDSqglE
0tS7e0NShDe8S6p3rCekFgXi+FY8+RCA7X2jMw==
-----END CERTIFICATE-----
`,
  key: `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg+9AzgBMLH5pzJt8P
eJFaMMZp+Inns3G8P/ev2gFbmAuhRANCAAR8bMkXcfPXvkwBOHotKF6lbe0W4bK5
ke0IQP+9zO9O9atnBVs/T5oAxJ7hUznrxVHSFT64x3mBWGGux47XCG53
-----END PRIVATE KEY-----
`,
};
