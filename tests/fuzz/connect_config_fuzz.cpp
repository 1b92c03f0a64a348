// SPDX-License-Identifier: Apache-2.0
// A Kafka Connect configuration, then optionally a form feed and its worker's settings. The input also serves as a file source's state.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <tuple>

#include <boost/json/serialize.hpp>

#include "runtime/modules/connect/translation/file_position.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::connect;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  std::ignore = newest_file_position(sluice::as_bytes(text));
  const std::size_t end = std::min(text.find('\f'), size);
  const auto file = read_config(text.substr(0, end));
  const auto worker = read_worker(text.substr(end));
  if (!file) return 0;
  const Translation result = translate(file->config, worker.value_or(Properties()));
  if (result.accepted() != result.refusals().empty()) std::abort();
  if (!result.accepted()) return 0;
  if (has_reference(boost::json::serialize(result.definition))) std::abort();
  for (const auto& entry : file->config) {
    if (std::ranges::find(result.keys, entry.first, &KeyResult::key) == result.keys.end()) std::abort();
  }
  return 0;
}
