// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/change/table_info.hpp>
#include <sluice/name_template.hpp>

namespace sluice::s3 {

// Renders `path_template` as query engines expect it: a missing or null key, header or field is __HIVE_DEFAULT_PARTITION__.
// One instance serves one partition.
class HivePath {
 public:
  // PathTemplate must have accepted the pattern.
  explicit HivePath(std::string_view pattern);

  // Replaces `out` with the directory. Throws RecordError if a field is an object or an array.
  void render(const NameTemplate::Input& input, JsonValue payload, std::string& out);

 private:
  struct Piece {
    NameTemplate prefix;      // literal text, names and times
    std::string placeholder;  // the table, key, header or field that follows; empty in the last piece
    std::string rendered_prefix{};
  };

  [[nodiscard]] std::string_view table_name(const NameTemplate::Input& input);

  std::vector<Piece> pieces_;
  cdc::TableInfoReader tables_;
  std::string table_name_;
  std::optional<std::time_t> rendered_time_;
};

}  // namespace sluice::s3
