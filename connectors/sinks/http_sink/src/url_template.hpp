// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include <sluice/name_template.hpp>

namespace sluice::http_sink {

// The URL of each record. Values are percent-encoded, so they cannot change the host or leave their path segment. One thread at a time.
class UrlTemplate {
 public:
  // Throws ConfigError.
  explicit UrlTemplate(const std::string& pattern);

  // Sets `url` to that of the record at `first`. Returns how many of the `count` records from there share it. Throws RecordError if the
  // first has no valid URL.
  std::uint32_t render(const Batch& batch, std::uint32_t first, std::uint32_t count, std::string& url);

  [[nodiscard]] bool is_constant() const { return names_.is_constant(); }
  // The URL, or its directory before the first placeholder.
  [[nodiscard]] const std::string& fixed_part() const { return fixed_part_; }

 private:
  void render_one(const Batch& batch, std::uint32_t index, std::string& url);

  NameTemplate names_;
  std::string fixed_part_;
  std::size_t dot_segments_;  // in the pattern itself
  std::string scratch_;
};

}  // namespace sluice::http_sink
