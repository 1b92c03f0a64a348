// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "connectors/lib/readers/decompressor.hpp"
#include "fingerprint.hpp"
#include "posix.hpp"

namespace sluice::file_source {

inline constexpr std::size_t kChunkBytes = 64 * 1024;

// The bytes of one file, as stored or decompressed. The descriptor can be closed and reopened between reads.
// Throws std::system_error, GzipError and CancelledError.
class FileContent {
 public:
  FileContent(FileId id, std::string path) : id_(id), path_(std::move(path)) {}

  // Returns false if the file is closed and its path no longer leads to it.
  [[nodiscard]] bool open();
  void close() { file_ = {}; }
  [[nodiscard]] bool is_open() const { return static_cast<bool>(file_); }
  [[nodiscard]] const std::string& path() const { return path_; }
  void set_path(std::string path) { path_ = std::move(path); }

  // From now on, offsets count decompressed bytes. Reading backwards restarts the decompression; `stop` ends a long seek.
  void decompress(readers::Compression format, std::stop_token stop) {
    compression_ = format;
    stop_ = std::move(stop);
  }
  [[nodiscard]] bool is_compressed() const { return compression_ != readers::Compression::kNone; }
  // The same content, closed and with buffers of its own.
  [[nodiscard]] FileContent reopened() const;
  void release_buffers() { inflation_.reset(); }

  // The functions below need an open file.
  [[nodiscard]] const FileHandle& handle() const { return file_; }
  [[nodiscard]] FileStatus status() const { return status_of(file_, path_); }
  // Reads fewer than `count` bytes only at the end.
  [[nodiscard]] std::size_t read(std::uint64_t offset, char* out, std::size_t count);
  [[nodiscard]] std::string read(std::uint64_t offset, std::size_t count);
  // Nothing if the content is shorter than `offset`.
  [[nodiscard]] std::optional<Point> point_at(std::uint64_t offset);
  [[nodiscard]] bool contains(const Point& point);
  // The fingerprint of a point in a Parquet file, which can be rewritten without a change at either end. Its upper half is a hash of all
  // `size` bytes. Its lower half identifies the file's last change, so contains() does not read an unchanged file again.
  [[nodiscard]] std::uint64_t whole_fingerprint(std::uint64_t size);
  // Decompresses and verifies a compressed file completely.
  [[nodiscard]] Point end_point();
  // If a compressed file's stored bytes contain `compressed` and a member ends there, returns the same place in the decompressed bytes.
  [[nodiscard]] std::optional<Point> decompressed_point(const Point& compressed);

 private:
  struct Inflation {
    explicit Inflation(readers::Compression format) : decoder(format) {}

    readers::Decompressor decoder;
    std::string input;
    std::string_view unread;
    std::uint64_t input_offset = 0;
    std::uint64_t output_offset = 0;
    std::string head;
  };

  [[nodiscard]] std::size_t inflate(char* out, std::size_t count);
  [[nodiscard]] std::uint32_t change_stamp(std::uint64_t size);

  FileId id_;
  std::string path_;
  FileHandle file_;
  std::uint64_t compressed_limit_ = UINT64_MAX;
  readers::Compression compression_ = readers::Compression::kNone;
  std::stop_token stop_;
  std::unique_ptr<Inflation> inflation_;
  std::optional<std::uint64_t> whole_fingerprint_;  // the last result
};

}  // namespace sluice::file_source
