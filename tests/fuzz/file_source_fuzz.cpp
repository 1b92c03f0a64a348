// SPDX-License-Identifier: Apache-2.0
// The parsers of file_source: stored states, glob patterns and rotated names.
#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>

#include "connectors/sources/file_source/src/glob.hpp"
#include "connectors/sources/file_source/src/rotation/log_name.hpp"
#include "connectors/sources/file_source/src/source_state.hpp"

namespace files = sluice::file_source;

namespace {

void check_state(const std::string& input, std::uint32_t version) {
  files::SourceState state;
  try {
    state = files::decode_state(input, version);
  } catch (const files::CorruptState&) {
    return;
  }
  if (files::decode_state(files::encode_state(state)) != state) std::abort();
}

void check_glob(const std::string& input) {
  try {
    const std::vector<files::Glob> literal = files::Glob::parse(files::Glob::escape(input));
    if (literal.size() != 1 || !literal[0].is_match(literal[0].after(input))) std::abort();
    for (const files::Glob& glob : files::Glob::parse(input)) (void)glob.after("/var/log/app.log");
  } catch (const std::invalid_argument&) {
    return;
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  check_state(input, 1);
  check_state(input, 2);
  check_state(input, 3);
  check_glob(input);
  if (files::parse_log_name(input).family == 0) std::abort();
  return 0;
}
