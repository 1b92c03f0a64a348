// SPDX-License-Identifier: Apache-2.0
// Gives connectors the daemon's Avro decoder. This header is C++20 and includes nothing of the daemon.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace sluice::readers {

// Converts Avro data of one schema to JSON. Throws std::runtime_error. Not thread-safe.
class DatumReader {
 public:
  explicit DatumReader(std::string_view schema);
  DatumReader(const DatumReader&) = delete;
  DatumReader& operator=(const DatumReader&) = delete;
  ~DatumReader();

  // Removes one datum from the front of `input`.
  [[nodiscard]] std::string take_json(std::string_view& input);
  // The value of cdc::kTableSchemaHeader. Empty unless the data are records.
  [[nodiscard]] std::string_view table_schema() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace sluice::readers
