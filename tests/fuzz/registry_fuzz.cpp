// SPDX-License-Identifier: Apache-2.0
// Any Kafka Connect document, registry frame or subject gives a FormatError or a consistent result. The first byte selects the parser.
#include <cstdint>
#include <cstdlib>

#include "codec/value/json.hpp"
#include "runtime/modules/formats/connect_json.hpp"
#include "runtime/modules/formats/debezium_columns.hpp"
#include "runtime/modules/formats/framing.hpp"
#include "runtime/modules/formats/subject.hpp"

namespace {

using namespace sluice::format;

void fuzz_connect_json(std::string_view input) {
  Arena arena;
  const std::string json = to_json(decode_connect_json(input, arena));
  const auto parsed = sluice::transform::parse_json(json, arena);
  if (!parsed && !parsed.error().is(sluice::Errc::kLimit)) std::abort();
  for (const DebeziumSource source : {DebeziumSource::kOther, DebeziumSource::kMysql}) {
    const std::string columns = describe_debezium_columns(member(from_json(input, arena), "schema"), {}, source);
    if (!sluice::transform::parse_json(columns, arena) && !arena.over_limit()) std::abort();
  }
}

void fuzz_frame(std::string_view input, bool in_header, bool has_indexes) {
  Arena arena;
  constexpr std::string_view kPayload = "payload";
  const Frame frame = in_header ? read_frame(input, kPayload, has_indexes, arena) : read_frame({}, input, has_indexes, arena);
  if (!frame.id.guid.empty()) {
    if (frame.id.guid.size() != 36 || frame.id.guid.find_first_not_of("0123456789abcdef-") != std::string::npos) std::abort();
    return;
  }
  std::string written;
  append_frame(frame.id.number, written);
  if (written.append(frame.body) != std::string(input).append(in_header ? kPayload : "")) std::abort();
}

void fuzz_subject(std::string_view input) {
  const std::string subject = SubjectTemplate(input, "{record}").render({.topic = "{topic}"});
  if (subject != input) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  const int mode = data[0] % 8;
  try {
    if (mode < 4) fuzz_frame(input, (mode & 1) != 0, (mode & 2) != 0);
    if (mode == 4) fuzz_subject(input);
    if (mode > 4) fuzz_connect_json(input);
  } catch (const FormatError&) {
    return 0;
  }
  return 0;
}
