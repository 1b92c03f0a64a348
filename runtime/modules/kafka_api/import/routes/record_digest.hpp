// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "core/client/types.hpp"

namespace boost::json {
class value;
}

namespace sluice::app {

// Stands for a record when `sluice import kafka` compares the two clusters.
struct RecordDigest {
  std::int64_t offset = 0;
  std::int64_t millis = 0;    // the timestamp that Kafka clients see
  std::uint64_t key = 0;      // a hash; 0 if the key is null
  std::uint64_t content = 0;  // a hash of the key, the value and the headers
  bool is_tombstone = false;
  std::uint32_t source = 0;  // identifies the cluster that the record was imported from; 0 if it was not imported

  [[nodiscard]] static RecordDigest of(std::int64_t offset, std::int64_t millis, const RecordView& record);
};

[[nodiscard]] boost::json::value to_json(const RecordDigest& digest);
// Throws if the value has another shape.
[[nodiscard]] RecordDigest digest_from_json(const boost::json::value& value);

}  // namespace sluice::app
