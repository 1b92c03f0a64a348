// SPDX-License-Identifier: Apache-2.0
// Avro's object container files.
#pragma once

#include <string>
#include <string_view>

#include <sluice/record.hpp>

#include "sink_settings.hpp"

namespace sluice::s3 {

// Views of the headers that the daemon's format `avro_headers` gives a record.
struct AvroDatum {
  std::string_view schema{};
  std::string_view bytes{};

  // Throws RecordError if the record has no Avro schema.
  [[nodiscard]] static AvroDatum of(const Record& record);
};

// Frames the data of one schema. Every call must get the same `body`, which is a whole file after end_block().
class AvroFileWriter {
 public:
  // Appends the file's header.
  AvroFileWriter(std::string_view schema, AvroCodec codec, std::string& body);

  void append(std::string_view datum, std::string& body);
  void end_block(std::string& body);
  [[nodiscard]] std::size_t uncompressed_bytes() const { return uncompressed_bytes_; }

 private:
  AvroCodec codec_;
  std::string sync_;
  std::size_t block_start_ = 0;  // from here, the body has the data of the open block
  std::size_t block_records_ = 0;
  std::size_t uncompressed_bytes_ = 0;
};

// Returns each datum of a file as a line of JSON. Throws std::runtime_error, also if the result would exceed `max_bytes`.
[[nodiscard]] std::string avro_file_as_lines(std::string_view file, std::size_t max_bytes);

}  // namespace sluice::s3
