// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/settings/output_format.hpp>

#include "connectors/lib/parquet/settings.hpp"
#include "connectors/lib/s3/client.hpp"
#include "connectors/lib/tables/settings.hpp"
#include "connectors/lib/writers/settings.hpp"

namespace sluice::s3 {

enum class SinkFormat : std::uint8_t { kNdjson, kRaw, kParquet, kAvro, kCsv, kJson, kJsonLines };

constexpr auto enum_names(SinkFormat) {
  return std::to_array<EnumName<SinkFormat>>({{"ndjson", SinkFormat::kNdjson},
                                              {"raw", SinkFormat::kRaw},
                                              {"parquet", SinkFormat::kParquet},
                                              {"avro", SinkFormat::kAvro},
                                              {"csv", SinkFormat::kCsv},
                                              {"json", SinkFormat::kJson},
                                              {"jsonl", SinkFormat::kJsonLines}});
}

enum class AvroCodec : std::uint8_t { kNull, kDeflate, kSnappy };

// These are also the names in a file's header.
constexpr auto enum_names(AvroCodec /*unused*/) {
  return std::to_array<EnumName<AvroCodec>>({{"null", AvroCodec::kNull}, {"deflate", AvroCodec::kDeflate}, {"snappy", AvroCodec::kSnappy}});
}

enum class SinkMode : std::uint8_t { kAppend, kSnapshot, kUpsert };

constexpr auto enum_names(SinkMode /*unused*/) {
  return std::to_array<EnumName<SinkMode>>(
      {{"append", SinkMode::kAppend}, {"snapshot", SinkMode::kSnapshot}, {"upsert", SinkMode::kUpsert}});
}

enum class ExistingFiles : std::uint8_t { kKeep, kFail, kReplace };

constexpr auto enum_names(ExistingFiles /*unused*/) {
  return std::to_array<EnumName<ExistingFiles>>(
      {{"keep", ExistingFiles::kKeep}, {"fail", ExistingFiles::kFail}, {"replace", ExistingFiles::kReplace}});
}

enum class PathTime : std::uint8_t { kLog, kOrigin, kWall, kField };

constexpr auto enum_names(PathTime) {
  return std::to_array<EnumName<PathTime>>(
      {{"log", PathTime::kLog}, {"origin", PathTime::kOrigin}, {"wall", PathTime::kWall}, {"field", PathTime::kField}});
}

enum class Envelope : std::uint8_t { kNone, kConnect };

constexpr auto enum_names(Envelope /*unused*/) {
  return std::to_array<EnumName<Envelope>>({{"none", Envelope::kNone}, {"connect", Envelope::kConnect}});
}

enum class SchemaChanges : std::uint8_t { kSplit, kBackward, kForward };

constexpr auto enum_names(SchemaChanges /*unused*/) {
  return std::to_array<EnumName<SchemaChanges>>(
      {{"split", SchemaChanges::kSplit}, {"backward", SchemaChanges::kBackward}, {"forward", SchemaChanges::kForward}});
}

enum class Encryption : std::uint8_t { kBucket, kS3, kKms, kKmsDualLayer };

constexpr auto enum_names(Encryption) {
  return std::to_array<EnumName<Encryption>>({{"bucket", Encryption::kBucket},
                                              {"sse_s3", Encryption::kS3},
                                              {"sse_kms", Encryption::kKms},
                                              {"dsse_kms", Encryption::kKmsDualLayer}});
}

struct SinkSettings : ClientSettings, tables::TableSettings {
  std::string directory{};
  std::string path_template{};
  PathTime path_time = PathTime::kLog;
  std::string object_template{};
  std::uint32_t offset_digits = 0;
  std::string time_field{};
  std::string timezone{};
  Duration time_step{};
  Duration rotate_interval{};
  Envelope envelope = Envelope::kNone;
  SchemaChanges schema_changes = SchemaChanges::kSplit;
  std::string separator{};
  AvroCodec avro_codec = AvroCodec::kNull;
  bool skip_tombstones = false;
  std::uint32_t object_records = 0;
  std::string state_prefix{};
  SinkFormat format = SinkFormat::kNdjson;
  SinkMode mode = SinkMode::kAppend;
  ExistingFiles existing_files = ExistingFiles::kKeep;
  bool staged = false;
  std::string export_file{};
  std::string export_key{};
  std::string export_columns{};
  writers::CsvSettings csv{};
  parquet::WriterSettings parquet{};
  bool narrow_numbers = false;
  bool nested_payload = false;
  bool record_envelope = true;
  Compression compression = Compression::kNone;
  Size object_size{};
  Size part_size{};
  Size buffer_size{};
  std::uint32_t max_open_objects = 0;
  Encryption encryption = Encryption::kBucket;
  std::string kms_key_id{};
  std::string storage_class{};
  std::string acl{};

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
  // True if the sink looks at, or deletes, the files in a table's directory.
  [[nodiscard]] bool manages_tables() const { return mode != SinkMode::kAppend || existing_files != ExistingFiles::kKeep; }
  [[nodiscard]] bool names_objects() const { return !object_template.empty(); }
  [[nodiscard]] bool exports() const { return !export_key.empty(); }
  // kNone for a format that holds records instead of a table's rows.
  [[nodiscard]] writers::TableFormat table_format() const;
  [[nodiscard]] bool writes_tables() const { return table_format() != writers::TableFormat::kNone; }
  [[nodiscard]] bool writes_text_tables() const { return writes_tables() && format != SinkFormat::kParquet; }
  [[nodiscard]] bool skips_tombstones() const { return skip_tombstones || parquet.skip_tombstones; }
  [[nodiscard]] std::string state_directory() const;
  [[nodiscard]] std::string extension() const;
  [[nodiscard]] std::string content_type() const;
  // The headers that create a state object and a data object.
  [[nodiscard]] Fields state_headers() const;
  [[nodiscard]] Fields object_headers() const;
};

}  // namespace sluice::s3
