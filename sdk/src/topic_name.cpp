// SPDX-License-Identifier: Apache-2.0
#include <sluice/topic_name.hpp>

#include <zlib.h>

#include <algorithm>

#include <sluice/abi/poll_options.h>

namespace sluice {
namespace {

bool starts_topic_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool continues_topic_name(char c) {
  return starts_topic_name(c) || c == '.' || c == '_' || c == '-';
}

}  // namespace

bool is_topic_name(std::string_view name) {
  return !name.empty() && name.size() <= SLUICE_TOPIC_NAME_MAX_BYTES && starts_topic_name(name.front()) &&
         std::ranges::all_of(name, continues_topic_name);
}

std::string to_topic_name(std::string_view external) {
  if (is_topic_name(external)) return std::string(external);
  std::string suffix = "-";
  const uLong hash = ::crc32_z(0, reinterpret_cast<const Bytef*>(external.data()), external.size());
  for (int shift = 28; shift >= 0; shift -= 4) suffix += "0123456789abcdef"[(hash >> shift) & 15U];

  std::string name = !external.empty() && starts_topic_name(external.front()) ? "" : "t";
  for (const char c : external.substr(0, SLUICE_TOPIC_NAME_MAX_BYTES - name.size() - suffix.size()))
    name += continues_topic_name(c) ? c : '_';
  return name + suffix;
}

}  // namespace sluice
