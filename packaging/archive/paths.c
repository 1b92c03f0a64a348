// SPDX-License-Identifier: Apache-2.0
// The archive's programs load this library first. The bundled libraries have Debian's paths compiled in, so it points them to the
// bundled modules and to the system's CA certificates. A variable that the user has set is kept.
#define _GNU_SOURCE
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sluice/system_ca.h>

static void point_to_modules(const char* variable, const char* programs, const char* folder) {
  char* path = NULL;
  if (asprintf(&path, "%s/../lib/sluice/lib/%s", programs, folder) < 0) return;
  setenv(variable, path, 0);
  free(path);
}

static void point_to_certificates(void) {
  if (access("/usr/lib/ssl/certs", F_OK) == 0) return;
  const char* const file = sluice_system_ca_file();
  if (*file != '\0') setenv("SSL_CERT_FILE", file, 0);
  setenv("SSL_CERT_DIR", "/etc/ssl/certs", 0);
}

// A wheel's extras are in its virtual environment, so Python plugins get that interpreter even if the environment is not activated.
static void prefer_own_python(const char* programs) {
  char* text = NULL;
  if (asprintf(&text, "%s/../pyvenv.cfg", programs) < 0) return;
  const int missing = access(text, F_OK);
  free(text);
  if (missing != 0 || strchr(programs, ':') != NULL) return;
  const char* const path = getenv("PATH");
  if (asprintf(&text, "%s:%s", programs, path != NULL && *path != '\0' ? path : "/usr/local/bin:/usr/bin:/bin") < 0) return;
  setenv("PATH", text, 1);
  free(text);
}

__attribute__((constructor)) static void set_paths(void) {
  point_to_certificates();
  char programs[PATH_MAX];
  if (realpath("/proc/self/exe", programs) == NULL) return;
  *strrchr(programs, '/') = '\0';
  prefer_own_python(programs);
  point_to_modules("MARIADB_PLUGIN_DIR", programs, "mariadb");
  point_to_modules("OPENSSL_MODULES", programs, "openssl");
  point_to_modules("SASL_PATH", programs, "sasl");
  // The system's time zones come first, because they get updates.
  if (access("/usr/share/zoneinfo/Etc/UTC", F_OK) != 0) point_to_modules("TZDIR", programs, "../../../share/sluice/zoneinfo");
}
