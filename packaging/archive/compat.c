// SPDX-License-Identifier: Apache-2.0
// Debian's libjq seeds its hash function with arc4random, which glibc has only since version 2.36.
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

uint32_t arc4random(void) {
  uint32_t value = 0;
  while (getrandom(&value, sizeof value, 0) < 0) {
    if (errno != EINTR) abort();  // as glibc does
  }
  return value;
}
