// SPDX-License-Identifier: Apache-2.0
#include "core/base/checksum.hpp"

#include <gtest/gtest.h>

#if defined(__x86_64__) && !defined(__AVX__)
#include <cpuid.h>

namespace sluice {
namespace {

// False on a processor that cannot tell.
bool uses_upper_vector_registers() {
  constexpr unsigned kUpperHalves = 0x44;
  unsigned eax = 0;
  unsigned ebx = 0;
  unsigned ecx = 0;
  unsigned edx = 0;
  if (!__builtin_cpu_is("intel") || __get_cpuid_count(0xD, 1, &eax, &ebx, &ecx, &edx) == 0 || (eax & 4) == 0) return false;
  asm volatile("xgetbv" : "=a"(eax), "=d"(edx) : "c"(1) : "memory");
  return (eax & kUpperHalves) != 0;
}

TEST(Checksum, LeavesTheAvxRegistersClear) {
  const ByteVector bytes(100'000);
  (void)xxh3_64(bytes);
  EXPECT_FALSE(uses_upper_vector_registers());
  (void)xxh3_128(bytes);
  EXPECT_FALSE(uses_upper_vector_registers());
}

}  // namespace
}  // namespace sluice
#endif
