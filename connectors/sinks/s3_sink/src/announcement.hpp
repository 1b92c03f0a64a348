// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/record.hpp>

#include "connectors/lib/s3/client.hpp"

namespace sluice::s3 {

// Ascending offsets, at about a byte each: LEB128 differences.
class OffsetList {
 public:
  // Ignores an offset that is not above the last.
  void add(std::uint64_t offset);
  [[nodiscard]] std::vector<std::uint64_t> values() const;
  [[nodiscard]] std::uint64_t next() const { return next_; }
  [[nodiscard]] const std::string& bytes() const { return bytes_; }
  [[nodiscard]] static OffsetList from_bytes(std::string bytes);

 private:
  std::string bytes_;
  std::uint64_t next_ = 0;
};

struct AnnouncedObject {
  Upload upload{};  // has no ID if the object is known to exist
  OffsetList offsets{};
  // With `object_template`, another writer can use the same key. The size tells its object from this one.
  std::string stem{};
  std::uint64_t size = 0;
};

// How much of an existing object has been compared with the partition's records.
struct Comparison {
  std::string stem{};
  std::string key{};
  std::uint64_t position = 0;

  friend bool operator==(const Comparison&, const Comparison&) = default;
};

// The content of a partition's state object: the objects that together hold the offsets from `from` up to `next`.
// Objects that exist from before a crash may also hold later offsets.
struct Announcement {
  std::uint64_t from = 0;
  std::uint64_t next = 0;
  std::vector<AnnouncedObject> objects{};
  std::string columns{};                    // for Parquet, the types that were inferred
  std::string origin{};                     // origin_of() the partition; release 0.2 stored none
  bool is_named = false;                    // written with `object_template`, as version 3, which may have no objects
  std::vector<Comparison> compared_from{};  // the unfinished comparisons at the offset `from`
  std::vector<Comparison> compared_next{};

  // A single object is stored without its offsets, as version 1, which earlier releases read.
  [[nodiscard]] std::string encode() const;
  // Returns nothing for a corrupt or newer state.
  [[nodiscard]] static std::optional<Announcement> decode(std::string_view json);
};

// mirror::job_of() the cluster id, a slash and the stream. `sluice restore` keeps it.
[[nodiscard]] std::string origin_of(const Assignment& part);

}  // namespace sluice::s3
