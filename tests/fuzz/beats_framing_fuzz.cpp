// SPDX-License-Identifier: Apache-2.0
// Every window respects the size limit, has an acknowledgement and consists of whole events.
#include "connectors/sources/beats_source/src/lumberjack.hpp"
#include "tests/fuzz/session_reads.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  constexpr std::size_t kBytesMax = 1000;
  for (const auto& frame : sluice::listeners::frames_at_any_read_size<sluice::beats_source::LumberjackSession>(input, kBytesMax)) {
    if (frame.bytes.size() > kBytesMax || frame.acknowledgement.size() != 6) std::abort();
    for (std::string_view rest = frame.bytes; !rest.empty();) {
      if (!rest.starts_with("2J")) std::abort();
      (void)sluice::beats_source::take_event(rest);
    }
  }
  return 0;
}
