// SPDX-License-Identifier: Apache-2.0
// Every record has text and respects the size limit, with and without a multiline rule.
#include "connectors/sources/lines_source/src/line_session.hpp"
#include "tests/fuzz/session_reads.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  using sluice::readers::MultilineRule;
  constexpr std::size_t kBytesMax = 40;
  static const MultilineRule kJoins({.start_pattern = "", .continue_pattern = "^ ", .max_lines = 3});
  for (const MultilineRule& rule : {MultilineRule(), kJoins}) {
    for (const auto& frame : sluice::listeners::frames_at_any_read_size<sluice::lines_source::LineSession>(input, kBytesMax, rule)) {
      if (frame.bytes.empty() || frame.bytes.size() > kBytesMax) std::abort();
    }
  }
  return 0;
}
