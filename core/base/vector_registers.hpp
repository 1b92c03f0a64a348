// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace sluice {

// Wraps a call of xxHash's dispatched functions or ISA-L's CRC, which leave the upper halves of the AVX registers in use. Until those are
// cleared, recent Intel processors stall the thread at each switch between SSE code and libc's memcpy.
template <typename T>
T clearing_vector_registers(T result) {
#if defined(__x86_64__) && !defined(__AVX__)
  if (__builtin_cpu_supports("avx")) asm volatile("vzeroupper" : "+m"(result));
#endif
  return result;
}

}  // namespace sluice
