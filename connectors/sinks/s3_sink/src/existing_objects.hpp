// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "announcement.hpp"
#include "avro_file.hpp"
#include "connectors/lib/parquet/file_reader.hpp"
#include "connectors/lib/readers/avro/datum_reader.hpp"
#include "object_store.hpp"

namespace sluice::s3 {

// Compares a partition's records with the objects that already have their keys, such as those of an earlier Kafka Connect job.
// Such an object is never replaced: it stands for the next records of its stem, as many as it holds.
class ExistingObjects {
 public:
  ExistingObjects(const SinkSettings& settings, ObjectStore& store) : settings_(settings), store_(store) {}

  // Continues the comparison under `stem`, or begins one if `key` exists. It can be repeated after a failure.
  void load(const std::string& stem, const std::string& key);
  // Needs load(). Returns false if the stem has no such object. Throws FatalError if its next record is not `text`.
  [[nodiscard]] bool consume(const std::string& stem, std::string_view text, std::uint64_t offset);
  [[nodiscard]] bool consume(const std::string& stem, AvroDatum datum, std::uint64_t offset);

  [[nodiscard]] bool empty() const { return objects_.empty(); }
  [[nodiscard]] std::vector<Comparison> progress() const;
  void restore(const std::vector<Comparison>& progress);

 private:
  struct Object {
    std::string key{};
    std::uint64_t position = 0;  // in uncompressed bytes, in bytes of avro_file_as_lines(), or in Parquet rows
    bool is_loaded = false;
    std::string body{};
    std::unique_ptr<parquet::FileReader> rows{};  // reads `body`
  };

  void decode(Object& object) const;
  [[nodiscard]] bool is_same_json(std::string_view stored, std::string_view text);
  [[nodiscard]] bool consume_line(Object& object, std::string_view text);
  [[nodiscard]] bool consume_row(Object& object, std::string_view text);

  const SinkSettings& settings_;
  ObjectStore& store_;
  std::map<std::string, Object> objects_;  // by stem
  std::string avro_schema_;                // of avro_reader_
  std::unique_ptr<readers::DatumReader> avro_reader_;
  JsonDocument stored_;
  JsonDocument wanted_;
};

}  // namespace sluice::s3
