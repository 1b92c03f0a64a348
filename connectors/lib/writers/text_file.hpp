// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/json_writer.hpp>

#include "connectors/lib/writers/compressor.hpp"

namespace sluice::writers {

// Frames and compresses the rows of one file. It works in memory, so the file can go to any place.
class TextFile {
 public:
  struct Options {
    std::string_view header{};  // with its line break
    std::string_view row_end = "\n";
    bool is_array = false;  // the rows are the items of a JSON array
    Compression compression = Compression::kNone;
    std::size_t expected_bytes = 0;  // the most that the caller usually lets it hold
  };

  explicit TextFile(const Options& options);
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;

  void append(std::string_view row);
  // Removes the bytes that are complete so far. finish() then returns only the rest.
  [[nodiscard]] std::string take_output();
  // The last call. It can be repeated after CancelledError.
  [[nodiscard]] std::string finish(const std::stop_token& stop);

  [[nodiscard]] std::size_t uncompressed_bytes() const { return taken_bytes_ + text_.size(); }
  // The uncompressed bytes since the last take_output().
  [[nodiscard]] std::size_t held_bytes() const { return text_.size(); }

 private:
  std::string text_;
  std::size_t taken_bytes_ = 0;
  std::string row_end_;
  std::optional<JsonWriter> array_;  // writes to text_ until the array ends
  Compression compression_;
  std::size_t expected_bytes_;
  std::unique_ptr<Compressor> compressor_;  // an open file needs none before its first output
};

}  // namespace sluice::writers
