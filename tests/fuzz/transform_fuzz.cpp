// SPDX-License-Identifier: Apache-2.0
// Feeds the input to every transform parser. If it has two lines, the first is also used as a list of transforms for the second.
// Whatever is accepted must give JSON that reads back unchanged.
#include <cstdlib>
#include <sluice/utf8.hpp>

#include "runtime/transform/chain.hpp"
#include "runtime/transform/instant.hpp"
#include "runtime/transform/json.hpp"
#include "runtime/transform/parsers/parsers.hpp"

namespace sluice::transform {
namespace {

void require_stable(std::string_view json) {
  Arena arena;
  std::string again;
  const auto value = parse_json(json, arena);
  if (!value || !write_json(*value, again) || again != json) std::abort();
}

void fuzz_parsers(std::string_view text) {
  Arena arena;
  const auto check = [](const Result<Value>& value) {
    if (std::string json; value && write_json(*value, json)) require_stable(json);
  };
  check(parse_json(text, arena));
  if (!is_utf8(text)) return;
  for (const auto parse : {parse_logfmt, parse_syslog, parse_access_log, parse_container_log}) check(parse(text, arena));
  for (const char* const name : {"rfc3339", "unix", "unix_ns"}) {
    const TimeFormat format(name);
    if (const auto time = format.read(text); time && !format.read(format.write(*time, arena).text())) std::abort();
  }
}

void fuzz_chain(std::string_view steps, std::string_view payload) {
  const auto chain = Chain::create(R"({"transforms":[)" + std::string(steps) + R"(],"output_format":"json"})", {.jq_worker = "/dev/null"});
  if (!chain) return;
  std::vector<RecordView> records(2);  // the second is a tombstone
  records[0].payload = as_bytes(payload);
  (*chain)->run(records, {.topic = "in", .trace = true}, [](std::size_t, const Transformed& result) {
    if (result.failure && !result.outputs.empty()) std::abort();
    for (const Output& output : result.outputs) {
      if (output.record.payload) require_stable(as_text(*output.record.payload));
    }
  });
}

}  // namespace
}  // namespace sluice::transform

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's entry point
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  sluice::transform::fuzz_parsers(text);
  if (const std::size_t end = text.find('\n'); end != std::string_view::npos)
    sluice::transform::fuzz_chain(text.substr(0, end), text.substr(end + 1));
  return 0;
}
