// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/name_template.hpp>

namespace sluice::s3 {

// The `object_template` setting. A key is a stem, the object's first offset and a fixed ending. One thread at a time.
class ObjectTemplate {
 public:
  // Throws ConfigError, also if two partitions could get the same key.
  explicit ObjectTemplate(std::string_view pattern);

  // Replaces `out` with the text before the offset. A field is copied without escapes, and is "null" if it is null or missing.
  // Throws RecordError if a field is an object or an array, or makes the key invalid.
  void render_stem(const NameTemplate::Input& input, JsonValue payload, std::string& out);
  [[nodiscard]] const std::string& ending() const { return ending_; }
  [[nodiscard]] bool uses_fields() const { return pieces_.size() > 1; }
  // The directory of a key with "x" for every placeholder.
  [[nodiscard]] std::string example_directory() const;

 private:
  struct Piece {
    NameTemplate text;  // literal text, names and times
    std::string field;  // the path of the field that follows; empty in the last piece
  };

  [[nodiscard]] std::string example_stem() const;

  std::vector<Piece> pieces_;
  std::string ending_;
  std::string scratch_;
};

// Follows the member names in `path`, which dots separate.
[[nodiscard]] JsonValue nested_field(JsonValue value, std::string_view path);
// The part of `key` up to its last slash.
[[nodiscard]] inline std::string directory_of_key(const std::string& key) {
  return key.substr(0, key.rfind('/') + 1);
}

}  // namespace sluice::s3
