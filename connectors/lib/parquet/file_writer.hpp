// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <stop_token>
#include <utility>

#include "connectors/lib/parquet/row_group.hpp"
#include "connectors/lib/parquet/settings.hpp"

namespace sluice::parquet {

// Builds one Parquet file in memory. Throws LibraryError or CancelledError, and cannot be used afterwards.
class FileWriter {
 public:
  // `settings` and `layout` must outlive the writer.
  FileWriter(const WriterSettings& settings, const FileLayout& layout, SchemaPtr schema, std::stop_token stop)
      : settings_(settings), layout_(layout), stop_(std::move(stop)), group_(std::move(schema)) {}
  FileWriter(const FileWriter&) = delete;
  FileWriter& operator=(const FileWriter&) = delete;
  ~FileWriter();

  // The first row group fixes the file's columns. `schema` is a later copy of the file's.
  [[nodiscard]] bool accepts(const SchemaPtr& schema) const;
  // Needs accepts(schema).
  void extend(const SchemaPtr& schema);
  void append(const Row& row);
  [[nodiscard]] std::string finish();
  // The bytes that are complete so far.
  [[nodiscard]] std::string_view output() const { return body_; }
  // Passes those bytes and the later ones to `receiver`, which must not throw. finish() then returns only the rest.
  void divert_output(std::function<void(std::string_view)> receiver);

  [[nodiscard]] const SchemaPtr& schema() const { return group_.schema(); }
  [[nodiscard]] std::size_t uncompressed_bytes() const { return encoded_input_bytes_ + group_.bytes(); }
  // An estimate that includes the spare capacity of the buffers.
  [[nodiscard]] std::size_t memory_bytes() const;

 private:
  static int append_to_body(void* self, const char* bytes, std::size_t size);
  void check(const char* error) const;
  void write_group();

  const WriterSettings& settings_;
  const FileLayout& layout_;
  std::stop_token stop_;
  RowGroup group_;
  sluice_parquet_writer* writer_ = nullptr;
  std::string body_;
  std::function<void(std::string_view)> receiver_;
  std::size_t encoded_input_bytes_ = 0;
};

}  // namespace sluice::parquet
