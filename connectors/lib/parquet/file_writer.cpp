// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/file_writer.hpp"

#include <algorithm>

#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/library.hpp"

namespace sluice::parquet {
namespace {

constexpr std::size_t kBytesPerOpenColumn = 128;
constexpr std::size_t kDivertedBytesMin = 256U << 10;
constexpr std::size_t kUsualFileBytes = 64U << 20;

}  // namespace

// Compressing a row group can take seconds, so each page checks for a stop.
int FileWriter::append_to_body(void* self, const char* bytes, std::size_t size) {
  auto& writer = *static_cast<FileWriter*>(self);
  if (writer.stop_.stop_requested()) return 1;
  try {
    if (writer.receiver_ && writer.body_.size() + size >= kDivertedBytesMin) {
      writer.receiver_(writer.body_);
      writer.receiver_({bytes, size});
      writer.body_.clear();
    } else {
      writer.body_.append(bytes, size);
    }
    return 0;
  } catch (const std::bad_alloc&) {
    return 1;
  }
}

void FileWriter::check(const char* error) const {
  if (error != nullptr && stop_.stop_requested()) throw CancelledError();
  check_call(error);
}

FileWriter::~FileWriter() {
  if (writer_ != nullptr) library().writer_free(writer_);
}

bool FileWriter::accepts(const SchemaPtr& schema) const {
  return writer_ == nullptr || schema == group_.schema() || schema->stores_like(*group_.schema());
}

void FileWriter::extend(const SchemaPtr& schema) {
  if (schema != group_.schema()) group_.extend(schema);
}

void FileWriter::append(const Row& row) {
  group_.append(row);
  if (group_.bytes() >= settings_.row_group_size.bytes) write_group();
}

void FileWriter::divert_output(std::function<void(std::string_view)> receiver) {
  receiver_ = std::move(receiver);
  receiver_(body_);
  body_.clear();
  body_.shrink_to_fit();
}

std::size_t FileWriter::memory_bytes() const {
  return body_.size() + std::max(group_.bytes() * 3 / 2, std::min(encoded_input_bytes_, settings_.row_group_size.bytes)) +
         (group_.schema()->size() * kBytesPerOpenColumn);
}

void FileWriter::write_group() {
  // Growing the body would hold it twice. Pages that stay unused cost nothing.
  const bool more_may_follow = group_.bytes() >= settings_.row_group_size.bytes;
  if (writer_ == nullptr) body_.reserve(std::max(group_.bytes(), more_may_follow ? std::min(4 * group_.bytes(), kUsualFileBytes) : 0));
  ExportedRows rows(group_, layout_);
  if (writer_ == nullptr) check(library().writer_open(rows.schema(), settings_.codec_name(), {this, append_to_body}, &writer_));
  if (group_.rows() > 0) check(library().writer_write(writer_, rows.array()));
  encoded_input_bytes_ += group_.bytes();
  group_.clear();
}

std::string FileWriter::finish() {
  if (group_.rows() > 0 || writer_ == nullptr) write_group();
  check(library().writer_finish(writer_));
  return std::move(body_);
}

}  // namespace sluice::parquet
