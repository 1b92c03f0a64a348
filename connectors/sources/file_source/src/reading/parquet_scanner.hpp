// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/readers/parquet_reader.hpp"
#include "reading/record_scanner.hpp"

namespace sluice::file_source {

// Reads a Parquet file for a RecordScanner. The point's offset is the file's size, and its fingerprint covers every byte.
class ParquetScanner {
 public:
  // `content` and `point` must outlive the scanner.
  ParquetScanner(FileContent& content, Point& point, std::vector<parquet::PartitionColumn> partitions, const readers::Options& options);

  [[nodiscard]] ScanResult scan(readers::Consumer& consumer);
  // The point after the last row.
  [[nodiscard]] Point end() const { return {file_.offset, file_.fingerprint, readers::parquet_end(file_.offset).detail}; }

 private:
  void update_point();

  FileContent& content_;
  Point& point_;
  Point file_;
  readers::ParquetReader reader_;
};

}  // namespace sluice::file_source
