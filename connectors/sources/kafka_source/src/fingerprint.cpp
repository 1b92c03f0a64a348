// SPDX-License-Identifier: Apache-2.0
#include "fingerprint.hpp"

#include <string>
#include <string_view>

namespace sluice::kafka {

Sample Sample::of(const rd_kafka_message_t& record) {
  const std::string timestamp = std::to_string(rd_kafka_message_timestamp(&record, nullptr));
  std::uint32_t hash = 2166136261U;
  for (const std::string_view part : {std::string_view(timestamp), std::string_view(static_cast<const char*>(record.key), record.key_len),
                                      std::string_view(static_cast<const char*>(record.payload), record.len)}) {
    for (const char byte : part) hash = (hash ^ static_cast<unsigned char>(byte)) * 16777619U;
  }
  return {.offset = record.offset, .hash = hash};
}

bool Fingerprint::is_contradicted_by(const Sample& found) const {
  if (found.offset <= first.offset) return found.offset == first.offset && found != first;
  return found.offset <= second.offset && found != second;
}

}  // namespace sluice::kafka
