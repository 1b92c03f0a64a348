// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/parquet/row_group.hpp"
#include "connectors/lib/parquet/settings.hpp"

namespace sluice::parquet {

// Builds one Parquet file in memory. Throws LibraryError, and cannot be used afterwards.
class FileWriter {
 public:
  FileWriter(const WriterSettings& settings, SchemaPtr schema) : settings_(settings), group_(std::move(schema)) {}
  FileWriter(const FileWriter&) = delete;
  FileWriter& operator=(const FileWriter&) = delete;
  ~FileWriter();

  // The first row group fixes the file's columns. `schema` is a later copy of the file's.
  [[nodiscard]] bool accepts(const SchemaPtr& schema) const;
  // Needs accepts(schema).
  void extend(const SchemaPtr& schema);
  void append(const Row& row);
  [[nodiscard]] std::string finish();

  [[nodiscard]] std::size_t uncompressed_bytes() const { return encoded_input_bytes_ + group_.bytes(); }
  // An estimate that includes the spare capacity of the buffers.
  [[nodiscard]] std::size_t memory_bytes() const;

 private:
  void write_group();

  const WriterSettings& settings_;
  RowGroup group_;
  sluice_parquet_writer* writer_ = nullptr;
  std::string body_;
  std::size_t encoded_input_bytes_ = 0;
};

}  // namespace sluice::parquet
