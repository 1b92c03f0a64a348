// SPDX-License-Identifier: Apache-2.0
// A Parquet file's first row group fixes its columns, but any later row can need another one. An export then ends that file and appends a
// second one, with the wider columns. finish_parquet_export joins such parts.
#pragma once

#include <cstdint>
#include <exception>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/blocks/batch.hpp>
#include <sluice/context.hpp>

#include "connectors/lib/parquet/block_reader.hpp"
#include "connectors/lib/parquet/file_writer.hpp"
#include "connectors/lib/writers/output_file.hpp"

namespace sluice::writers {

// Writes the rows of one table as Parquet. An error of the library or the disk is fatal.
class ParquetExport {
 public:
  // `header` and `description` are the record header that describes the table, or empty. `settings` must outlive the export.
  ParquetExport(const std::string& path, const parquet::WriterSettings& settings, std::string_view header, std::string_view description,
                std::stop_token stop);

  // Throws RecordError if no column can hold one of the values. `json_nulls` is the header sluice.json_nulls, or empty.
  void append(JsonValue object, std::string_view json_nulls);
  // Row `model` of `rows` was the last argument of append, and its document is still valid. Appends the rows after it until one needs
  // append, and returns their number. Needs parquet::has_uniform_rows().
  [[nodiscard]] std::uint32_t append_after(const BlockRows& rows, std::uint32_t model);
  // Ends the last part, and stores what finish_parquet_export needs beside the file.
  void close();

 private:
  void convert(JsonValue object, std::string_view json_nulls);
  void write_row(const parquet::Row& row);
  void write_bytes(std::string_view bytes);
  void begin_part();
  void end_part();

  const std::string path_;
  const parquet::WriterSettings& settings_;
  const std::stop_token stop_;
  const parquet::FileLayout layout_;
  OutputFile file_;
  parquet::RowConverter converter_{settings_.max_columns};
  parquet::BlockReader block_reader_{settings_.max_columns};
  parquet::SchemaPtr schema_;
  std::uint64_t file_bytes_ = 0;
  std::exception_ptr failure_;  // of a write that the library has called
  std::optional<parquet::FileWriter> part_;
  parquet::Row row_;
  std::string rewritten_text_;  // of a row that repeats a field
  JsonDocument rewritten_;
  std::vector<std::uint64_t> part_ends_;
  std::set<std::string> inexact_;
};

// Makes one Parquet file of a closed export, and can be repeated. Returns the columns in which a value was rounded or replaced.
[[nodiscard]] std::set<std::string> finish_parquet_export(const std::string& path, const parquet::WriterSettings& settings,
                                                          const Context& context);

}  // namespace sluice::writers
