// SPDX-License-Identifier: Apache-2.0
// Every request respects the size limit. An entry that is accepted is one MessagePack value, and becomes a valid JSON object.
// No request passes without the shared key.
#include <sluice/json_document.hpp>

#include "connectors/sources/forward_source/src/entry.hpp"
#include "connectors/sources/forward_source/src/forward_session.hpp"
#include "connectors/sources/forward_source/src/msgpack.hpp"
#include "tests/fuzz/session_reads.hpp"

namespace {

void check_entries(std::string_view rest) {
  static sluice::JsonDocument document;
  sluice::forward_source::Entry entry;
  while (!rest.empty()) {
    std::string_view skipped = rest;
    try {
      entry.take(rest);
    } catch (const sluice::forward_source::ValueError&) {
      return;
    }
    sluice::forward_source::take_value(skipped);
    if (skipped.size() != rest.size() || entry.time_us < 0) std::abort();
    if (document.parse(entry.record).kind() != sluice::JsonKind::kObject) std::abort();
    if (!entry.metadata.empty() && document.parse(entry.metadata).kind() != sluice::JsonKind::kObject) std::abort();
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  constexpr std::size_t kBytesMax = 1000;
  for (const auto& frame : sluice::listeners::frames_at_any_read_size<sluice::forward_source::ForwardSession>(input, kBytesMax)) {
    if (frame.bytes.size() > kBytesMax) std::abort();
    check_entries(frame.bytes);
  }
  const sluice::forward_source::Handshake handshake{sluice::Secret("key"), "nonce"};
  if (!sluice::listeners::frames_at_any_read_size<sluice::forward_source::ForwardSession>(input, kBytesMax, handshake).empty())
    std::abort();
  return 0;
}
