// SPDX-License-Identifier: Apache-2.0
// The decompressed bytes of an input, and their digest.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::readers {

[[nodiscard]] bool is_compressed(const SurveyInput& input);
// Passes the content from `offset` to `take`, until it ends or `take` returns false. Throws as InputBytes does.
void read_content(const SurveyInput& input, std::uint64_t offset, const std::function<bool(std::string_view)>& take);
// Fewer than `count` bytes only at the end.
[[nodiscard]] std::string content_at(const SurveyInput& input, std::uint64_t offset, std::size_t count);

// Each block's hash is the seed of the next, so the digest of a grown file needs only its new end. Databases store the values.
class ContentDigest {
 public:
  struct Checkpoint {
    std::uint64_t offset = 0;
    std::uint64_t seed = 0;

    friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
  };

  ContentDigest() = default;
  // Continues with the byte at `start.offset`.
  explicit ContentDigest(const Checkpoint& start) : previous_(start), last_(start) {}

  void add(std::string_view bytes);
  [[nodiscard]] std::uint64_t size() const { return last_.offset + partial_.size(); }
  [[nodiscard]] std::uint64_t value() const;
  // Where the last complete block begins and ends.
  [[nodiscard]] const Checkpoint& previous() const { return previous_; }
  [[nodiscard]] const Checkpoint& last() const { return last_; }

 private:
  void add_block(std::string_view block);

  Checkpoint previous_;
  Checkpoint last_;
  std::string partial_;
};

// The digest of at most `limit` bytes.
[[nodiscard]] ContentDigest digest_of_start(const SurveyInput& input, std::uint64_t limit);

}  // namespace sluice::readers
