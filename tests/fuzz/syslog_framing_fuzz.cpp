// SPDX-License-Identifier: Apache-2.0
// The messages of a stream do not depend on how it is split into reads. Each is a part of the input and respects the size limit.
#include <cstdint>
#include <cstdlib>

#include "connectors/sources/syslog_source/src/framer.hpp"

namespace {

constexpr std::size_t kMessageBytesMax = 40;

std::vector<sluice::syslog_source::Message> frames(std::string_view input, std::size_t read_size) {
  std::vector<sluice::syslog_source::Message> out;
  sluice::syslog_source::Framer framer(kMessageBytesMax);
  for (std::size_t at = 0; at < input.size(); at += read_size) framer.feed(input.substr(at, read_size), out);
  framer.finish(true, out);
  return out;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto messages = frames(input, size);
  if (messages != frames(input, 1 + size % 7)) std::abort();
  std::size_t at = 0;
  for (const auto& message : messages) {
    at = input.find(message.text, at);
    if (at == std::string_view::npos || message.text.empty() || message.text.size() > kMessageBytesMax) std::abort();
    at += message.text.size();
  }
  return 0;
}
