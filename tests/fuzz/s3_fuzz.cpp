// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>

#include <sluice/line_decoder.hpp>

#include "connectors/lib/s3/credentials.hpp"
#include "connectors/lib/s3/responses.hpp"
#include "connectors/sinks/s3_sink/src/key_template.hpp"
#include "connectors/sources/s3_source/src/source_state.hpp"

namespace {

template <typename Error = sluice::OutcomeError>
void may_reject(const auto& parse) {
  try {
    parse();
  } catch (const Error& error) {
    if (*error.what() == '\0') std::abort();
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace s3 = sluice::s3;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  may_reject<sluice::TextError>([&] { (void)s3::parse_profile(text, "a"); });
  may_reject([&] { (void)s3::parse_listing(text); });
  may_reject([&] { (void)s3::completion_request({std::string(text)}); });
  may_reject([&] {
    if (('/' + s3::expand_path(text, {"..", "a/../b", 0}, 0)).contains("/../")) std::abort();
  });
  may_reject([&] {
    const std::string encoded = s3::SourceState::decode(text).encode();
    if (s3::SourceState::decode(encoded).encode() != encoded) std::abort();
  });
  return 0;
}
