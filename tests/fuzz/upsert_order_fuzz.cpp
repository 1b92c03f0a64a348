// SPDX-License-Identifier: Apache-2.0
// Any stored text must give an UpsertOrder that works and reads back.
#include <cstdlib>

#include <sluice/mirror/upsert_order.hpp>

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  sluice::mirror::UpsertOrder order({reinterpret_cast<const char*>(data), size});
  order.reject({.key = "a"});
  (void)order.admit({.key = "a", .is_retried = true});
  if (sluice::mirror::UpsertOrder(order.encode()).encode() != order.encode()) std::abort();
  return 0;
}
