// SPDX-License-Identifier: Apache-2.0
#ifndef SLUICE_SYSTEM_CA_H
#define SLUICE_SYSTEM_CA_H

#include <unistd.h>

// Returns the file with the system's CA certificates, or "" if there is none. A client library in the wheel or the archive knows only
// Debian's path.
static inline const char* sluice_system_ca_file(void) {  // NOLINT(modernize-redundant-void-arg): also compiled as C
  const char* const debian = "/etc/ssl/certs/ca-certificates.crt";
  const char* const red_hat = "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem";
  const char* const suse = "/etc/ssl/ca-bundle.pem";
  if (access(debian, R_OK) == 0) return debian;
  if (access(red_hat, R_OK) == 0) return red_hat;
  return access(suse, R_OK) == 0 ? suse : "";
}

#endif
