// SPDX-License-Identifier: Apache-2.0
#include "sink_settings.hpp"

#include <algorithm>

#include <sluice/change/declared_type.hpp>

#include "connectors/lib/parquet/library.hpp"
#include "key_template.hpp"
#include "object_template.hpp"
#include "path_clock.hpp"
#include "table_directory.hpp"

namespace sluice::s3 {
namespace {

constexpr const char* kDefaultPathTemplate = "{stream}/{topic}/{date}/{hour}";
constexpr std::uint32_t kDefaultOffsetDigits = 20;
constexpr Duration kTimeSpanMax = std::chrono::days(36'500);

void bind_named_objects(Binding<SinkSettings>& b) {
  b.optional("object_template", &SinkSettings::object_template, "", {.min = 0, .max = 1000},
             "The whole key of each object, with `{offset}`, instead of `path_template`. The settings down to `avro_codec` need it. "
             "It may also contain times and fields. A field is not escaped: `a/b` gives two directory levels, a null gives `null`, and "
             "a missing field dead-letters the record. The sink never replaces an object. It reads an existing one into memory, and "
             "continues after it if it has the same records, as from an earlier Kafka Connect job. An object holds at most 1,048,576 "
             "records, and no transform may rename topics.");
  b.optional("offset_digits", &SinkSettings::offset_digits, kDefaultOffsetDigits, {1, 100}, "Pad `{offset}` with zeros to this width.");
  b.optional("time_field", &SinkSettings::time_field, "", "Field with the time for `path_time = \"field\"`, such as `source.ts_ms`.");
  b.optional("timezone", &SinkSettings::timezone, "UTC", {.min = 1, .max = 100}, "Zone of the times in keys: an IANA name or an offset.");
  b.optional("time_step", &SinkSettings::time_step, Duration(0), {Duration(0), kTimeSpanMax},
             "Round the times in keys down to a multiple of this, counted from 1970 in `timezone`.");
  b.optional("rotate_interval", &SinkSettings::rotate_interval, Duration(0), {Duration(0), kTimeSpanMax},
             "Upload before a record whose `path_time` is this much later than the first record's. 0 turns it off.");
  b.optional("envelope", &SinkSettings::envelope, Envelope::kNone,
             "`connect` reads JsonConverter's schema and payload, and writes the payload. Parquet gets the schema's types. "
             "Set the topic's converter as `input_format`. For `raw`, which writes each value as JSON without its schema, set "
             "output_format = 'JsonConverter'. For `avro`, set output_format = { type = 'avro_headers' }. For `parquet`, set "
             "output_format = { type = 'JsonConverter', decimal.format = 'NUMERIC' }. Connect's Date, Time, Timestamp and Decimal then "
             "get Parquet's logical types, and Debezium's keep their underlying types. After a schema change, Parquet files can have "
             "different columns without a warning.");
  b.optional("schema_changes", &SinkSettings::schema_changes, SchemaChanges::kSplit,
             "`split` starts new objects at each change of the envelope's schema. `backward` converts older versions to the open object's "
             "schema instead, and `forward` newer ones. Both drop the fields that it lacks. Avro always splits.");
  b.optional("separator", &SinkSettings::separator, "\n", {.min = 1, .max = 100}, "Text after each record, except in Parquet and Avro.");
  b.optional("avro_codec", &SinkSettings::avro_codec, AvroCodec::kNull, "Compression of the blocks in an Avro file.");
  b.optional("skip_tombstones", &SinkSettings::skip_tombstones, false,
             "Skip records without a value. `raw`, `avro` and `parquet` need `object_template` for it, and `ndjson` ignores it.");
}

void bind_parquet(Binding<SinkSettings>& b) {
  b.section("parquet", &SinkSettings::parquet, "How to write Parquet files.");
  SinkSettings::bind_table_key(
      b, SinkSettings::kNativeTypes,
      "In a new Parquet directory, store all decimal columns as decimals. An extra column keeps values that do not fit.");
  b.optional("narrow_numbers", &SinkSettings::narrow_numbers, false,
             "With `native_types`, in a new Parquet directory: a decimal without a precision has 9 fraction digits instead of 18, and "
             "MySQL's `BIGINT UNSIGNED` is an integer.");
  SinkSettings::bind_table_key(b, SinkSettings::kInferTypes, kInferTypesDescription);
}

void bind_copy(Binding<SinkSettings>& b) {
  b.optional("staged", &SinkSettings::staged, false,
             "Set by `sluice copy`: keep the new files under `state_prefix`, and the old ones in place, until the action `publish_files`.");
  b.optional("export_key", &SinkSettings::export_key, "", {.min = 0, .max = 1024},
             "Set by `sluice copy`: the action `finish_export` uploads one table to this key. Such a job cannot resume.");
  b.optional("export_file", &SinkSettings::export_file, "", "Set by `sluice copy`: the local file that holds this table until then.");
  b.optional("export_columns", &SinkSettings::export_columns, "", {.min = 0, .max = 16U << 20U}, writers::kExportColumnsDescription);
}

void refuse_settings(std::initializer_list<std::pair<const char*, bool>> settings, const char* text) {
  for (const auto& [pointer, is_set] : settings) {
    if (is_set) throw ConfigError(pointer, text);
  }
}

void validate_named_objects(const SinkSettings& s) {
  if (s.format == SinkFormat::kAvro) {
    if (s.envelope != Envelope::kConnect) throw ConfigError("/format", R"(format = "avro" needs object_template and envelope = "connect")");
    if (s.compression != Compression::kNone) throw ConfigError("/compression", "Avro files are compressed with avro_codec");
    if (s.separator != "\n") throw ConfigError("/separator", "Avro files have no separator");
  } else if (s.avro_codec != AvroCodec::kNull) {
    throw ConfigError("/avro_codec", R"(avro_codec needs format = "avro")");
  }
  if (!s.names_objects()) {
    return refuse_settings({{"/path_time", s.path_time > PathTime::kOrigin},
                            {"/offset_digits", s.offset_digits != kDefaultOffsetDigits},
                            {"/time_field", !s.time_field.empty()},
                            {"/timezone", s.timezone != "UTC"},
                            {"/time_step", s.time_step.count() > 0},
                            {"/rotate_interval", s.rotate_interval.count() > 0},
                            {"/envelope", s.envelope != Envelope::kNone},
                            {"/schema_changes", s.schema_changes != SchemaChanges::kSplit},
                            {"/separator", s.separator != "\n"},
                            {"/skip_tombstones", s.skip_tombstones && !s.writes_text_tables()}},
                           "this value needs object_template");
  }
  refuse_settings({{"/path_template", s.path_template != kDefaultPathTemplate},
                   {"/format", s.writes_text_tables()},
                   {"/mode", s.mode != SinkMode::kAppend},
                   {"/existing_files", s.existing_files != ExistingFiles::kKeep},
                   {"/parquet/columns", !s.parquet.columns.empty()},
                   {"/compression", s.compression == Compression::kZstd}},
                  "this value cannot be combined with object_template");
  const ObjectTemplate keys(s.object_template);
  (void)PathClock(s);
  if (keys.example_directory().starts_with(s.state_directory())) throw ConfigError("/object_template", "the keys are inside state_prefix");
  if (s.path_time == PathTime::kWall && keys.uses_fields())
    throw ConfigError("/path_time", "the wall clock cannot be combined with a field");
  if ((s.path_time == PathTime::kField) == s.time_field.empty())
    throw ConfigError("/time_field", R"(time_field and path_time = "field" need each other)");
  if (s.envelope == Envelope::kConnect && s.format == SinkFormat::kNdjson)
    throw ConfigError("/envelope", R"(an envelope needs format = "raw", "parquet" or "avro")");
  if (s.envelope == Envelope::kNone) {
    refuse_settings({{"/format", s.format == SinkFormat::kParquet}, {"/schema_changes", s.schema_changes != SchemaChanges::kSplit}},
                    R"(with object_template, this value needs envelope = "connect")");
  }
}

}  // namespace

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("path_template", &SinkSettings::path_template, kDefaultPathTemplate, {.min = 0, .max = 400},
             "Directory part of each object key.");
  b.optional("path_time", &SinkSettings::path_time, PathTime::kLog,
             "Time for the path: `origin` is the record's time, and `log` the time when Sluice stored the record. `wall` and `field` need "
             "`object_template`.");
  bind_named_objects(b);
  b.optional("state_prefix", &SinkSettings::state_prefix, "_sluice", {.min = 1, .max = 400},
             "Directory in the bucket where the sink stores its offsets.");
  b.optional("format", &SinkSettings::format, SinkFormat::kNdjson,
             "`ndjson` writes each record as a line of JSON, and `raw` only its payload. `csv`, `json` (an array), `jsonl` and `parquet` "
             "write the payload's fields as a table's row. `avro` writes container files, and needs `object_template`.");
  b.optional("mode", &SinkSettings::mode, SinkMode::kAppend,
             "`snapshot` writes each table of a change source as plain rows, and deletes the files of its earlier snapshots. "
             "`upsert` keeps one Parquet row for each key.");
  b.optional("existing_files", &SinkSettings::existing_files, ExistingFiles::kKeep,
             "Whether to keep, refuse or delete the files of other jobs in a table's directory, before the first write there. "
             "That directory is the part of `path_template` before any time, partition or field. The setting applies once to it and to "
             "the `name=value` directories below it, and spares this job's own files. It covers files with the sink's extension, and "
             "Sluice's CSV and JSON files. If you delete Sluice's data directory, your earlier files count as another job's.");
  bind_copy(b);
  b.section("csv", &SinkSettings::csv, "How to write CSV.");
  bind_parquet(b);
  b.optional("record_envelope", &SinkSettings::record_envelope, true,
             "Wrap each payload of `ndjson` in an object with the record's id, key, headers and position.");
  b.optional("nested_payload", &SinkSettings::nested_payload, false,
             "In the envelope, write a JSON payload as a nested value instead of an escaped string.");
  b.optional("compression", &SinkSettings::compression, Compression::kNone, "Compression of each object, except in Parquet and Avro.");
  b.choices({Compression::kNone, Compression::kGzip, Compression::kZstd});
  b.optional("object_size", &SinkSettings::object_size, 64 * kMiB, {kKiB, kGiB}, "Start a new object after this many uncompressed bytes.");
  b.optional("object_records", &SinkSettings::object_records, 0, {0, INT32_MAX},
             "Upload a partition's objects once they have this many records together. 0 sets no limit.");
  b.optional("part_size", &SinkSettings::part_size, 8 * kMiB, {5 * kMiB, 128 * kMiB},
             "Size of a multipart upload part. Each part must upload within `timeout`.");
  b.optional("buffer_size", &SinkSettings::buffer_size, 128 * kMiB, {kKiB, 16 * kGiB},
             "Upload the fullest partition early when a worker's open objects together exceed this size.");
  b.optional("max_open_objects", &SinkSettings::max_open_objects, 100, {1, 1000},
             "Directories that one partition fills at a time. One more makes it upload them all.");
  b.optional("encryption", &SinkSettings::encryption, Encryption::kBucket,
             "Server-side encryption. `bucket` leaves it to the bucket's default.");
  b.optional("kms_key_id", &SinkSettings::kms_key_id, "", "ID, alias or ARN of the KMS key. Setting it makes `sse_kms` the default.");
  b.optional("storage_class", &SinkSettings::storage_class, "", "Storage class of data objects, such as `STANDARD_IA`.");
  b.optional("acl", &SinkSettings::acl, "", "Canned ACL, such as `bucket-owner-full-control`.");
  b.normalize([](SinkSettings& settings) {
    if (!settings.kms_key_id.empty() && settings.encryption == Encryption::kBucket) settings.encryption = Encryption::kKms;
  });
  b.optional("directory", &SinkSettings::directory, "", "Local directory to write to instead of a bucket.");
  b.path("directory");
  b.optional<std::string>("bucket", &SinkSettings::bucket, "", {.min = 0, .max = 255},
                          "Name of an existing bucket. Required without `directory`.");
  bind_client(b);
}

void SinkSettings::validate() const {
  if (directory.empty() && bucket.size() < 3) {
    throw ConfigError("/bucket", "the name of a bucket is required, and has at least 3 characters",
                      "set `bucket`, or `directory` for local files");
  }
  if (!directory.empty() &&
      (!bucket.empty() || !url.empty() || encryption != Encryption::kBucket || !storage_class.empty() || !acl.empty())) {
    throw ConfigError("/directory", "a local directory has no bucket, url, encryption, storage_class or acl", "remove one or the other");
  }
  if (directory.find("://") != std::string::npos || directory.find("/s3:/") != std::string::npos) {
    throw ConfigError("/directory", "`directory` is a local path, not a URL", "set `bucket`, and put the prefix into `path_template`");
  }
  NameTemplate::refuse("/directory", directory);
  validate_client();
  (void)PathTemplate(path_template);
  if (encryption == Encryption::kS3 && !kms_key_id.empty())
    throw ConfigError("/kms_key_id", "sse_s3 does not use a KMS key", "set encryption = \"sse_kms\"");
  for (const auto& [pointer, value] : Fields{{"/kms_key_id", kms_key_id}, {"/storage_class", storage_class}, {"/acl", acl}}) {
    if (std::ranges::any_of(value, [](char c) { return c <= ' ' || c > '~'; }))
      throw ConfigError(pointer, "the value must be ASCII without spaces");
    NameTemplate::refuse(pointer, value);
  }
  (void)state_directory();
  validate_named_objects(*this);
  if (staged && (names_objects() || mode == SinkMode::kUpsert))
    throw ConfigError("/staged", "`staged` cannot be combined with object_template or upserts");
  if (manages_tables()) (void)table_pattern(path_template);
  if (exports() != !export_file.empty() || (exports() && (!writes_tables() || !directory.empty() || names_objects() || staged)))
    throw ConfigError("/export_key", "one object needs export_file, a bucket and a table's format, without object_template and `staged`");
  csv.check();
  if (!csv.columns.empty() && format != SinkFormat::kCsv) throw ConfigError("/csv/columns", R"(these columns need format = "csv")");
  if (format != SinkFormat::kParquet) {
    if (mode == SinkMode::kSnapshot && !writes_tables())
      throw ConfigError("/mode", R"(mode = "snapshot" needs format = "parquet", "csv", "json" or "jsonl")");
    if (mode == SinkMode::kUpsert) throw ConfigError("/mode", R"(mode = "upsert" needs format = "parquet")");
    if (!writes_tables() && path_template.find("{table}") != std::string::npos)
      throw ConfigError("/path_template", "unknown placeholder {table} for this format", R"(use {topic}, or set format = "parquet")");
    if (!parquet.columns.empty()) throw ConfigError("/parquet/columns", "columns need format = \"parquet\"");
    return;
  }
  if (compression != Compression::kNone) {
    throw ConfigError("/compression", "Parquet files are compressed inside, page by page", "remove `compression` and set `parquet.codec`");
  }
  parquet.check();
  parquet::require_library(/*needs_filter=*/mode == SinkMode::kUpsert);
}

std::string SinkSettings::state_directory() const {
  return as_directory(state_prefix, "/state_prefix");
}

writers::TableFormat SinkSettings::table_format() const {
  switch (format) {
    case SinkFormat::kCsv:
      return writers::TableFormat::kCsv;
    case SinkFormat::kJson:
      return writers::TableFormat::kJson;
    case SinkFormat::kJsonLines:
      return writers::TableFormat::kJsonLines;
    case SinkFormat::kParquet:
      return writers::TableFormat::kParquet;
    default:
      return writers::TableFormat::kNone;
  }
}

std::string SinkSettings::extension() const {
  if (format == SinkFormat::kParquet) return ".parquet";
  std::string text = format == SinkFormat::kNdjson ? ".ndjson" : ".txt";
  if (writes_tables()) text = format == SinkFormat::kCsv ? ".csv" : format == SinkFormat::kJson ? ".json" : ".jsonl";
  if (compression != Compression::kNone) text += compression == Compression::kGzip ? ".gz" : ".zst";
  return text;
}

std::string SinkSettings::content_type() const {
  if (compression != Compression::kNone) return compression == Compression::kGzip ? "application/gzip" : "application/zstd";
  if (format == SinkFormat::kAvro) return "application/avro";
  if (format == SinkFormat::kParquet) return "application/vnd.apache.parquet";
  if (format == SinkFormat::kCsv) return "text/csv; charset=utf-8";
  if (format == SinkFormat::kJson) return "application/json";
  return format == SinkFormat::kRaw ? "text/plain" : "application/x-ndjson";
}

Fields SinkSettings::state_headers() const {
  // A bucket policy can require these on every object.
  Fields headers{{"content-type", "application/json"}};
  if (encryption != Encryption::kBucket) {
    const char* kms = encryption == Encryption::kKms ? "aws:kms" : "aws:kms:dsse";
    headers["x-amz-server-side-encryption"] = encryption == Encryption::kS3 ? "AES256" : kms;
  }
  if (!kms_key_id.empty()) headers["x-amz-server-side-encryption-aws-kms-key-id"] = kms_key_id;
  if (!acl.empty()) headers["x-amz-acl"] = acl;
  return headers;
}

Fields SinkSettings::object_headers() const {
  Fields headers = state_headers();
  headers["content-type"] = content_type();
  if (!storage_class.empty()) headers["x-amz-storage-class"] = storage_class;
  return headers;
}

}  // namespace sluice::s3
