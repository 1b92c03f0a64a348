// SPDX-License-Identifier: Apache-2.0
#include "sink_settings.hpp"

#include <algorithm>

#include "connectors/lib/parquet/library.hpp"
#include "key_template.hpp"
#include "table_directory.hpp"

namespace sluice::s3 {

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("path_template", &SinkSettings::path_template, "{stream}/{topic}/{date}/{hour}", {.min = 0, .max = 400},
             "Directory part of each object key.");
  b.optional("path_time", &SinkSettings::path_time, PathTime::kLog,
             "Timestamp for the path: the log append time, or the record's origin time if it has one.");
  b.optional("state_prefix", &SinkSettings::state_prefix, "_sluice", {.min = 1, .max = 400},
             "Directory in the bucket where the sink stores its offsets.");
  b.optional("format", &SinkSettings::format, SinkFormat::kNdjson,
             "`ndjson` writes the whole record as a JSON object; `raw` writes only the payload; `parquet` writes its fields as columns.");
  b.optional("mode", &SinkSettings::mode, SinkMode::kAppend,
             "`snapshot` writes each table of a change source as plain Parquet rows, and deletes the files of its earlier snapshots. "
             "`upsert` keeps one Parquet row for each key.");
  b.optional("existing_files", &SinkSettings::existing_files, ExistingFiles::kKeep,
             "Whether to keep, refuse or delete the files of other jobs in a table's directory, before the first write there.");
  b.section("parquet", &SinkSettings::parquet, "How to write Parquet files.");
  b.optional("nested_payload", &SinkSettings::nested_payload, false,
             "Write a JSON payload as a nested value instead of an escaped string.");
  b.optional("compression", &SinkSettings::compression, Compression::kNone, "Compression of each `ndjson` or `raw` object.");
  b.choices({Compression::kNone, Compression::kGzip, Compression::kZstd});
  b.optional("object_size", &SinkSettings::object_size, 64 * kMiB, {kKiB, kGiB}, "Start a new object after this many uncompressed bytes.");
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
  if (manages_tables()) (void)table_pattern(path_template);
  if (format != SinkFormat::kParquet) {
    if (mode == SinkMode::kSnapshot) throw ConfigError("/mode", R"(mode = "snapshot" needs format = "parquet")");
    if (mode == SinkMode::kUpsert) throw ConfigError("/mode", R"(mode = "upsert" needs format = "parquet")");
    if (path_template.find("{table}") != std::string::npos)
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

std::string SinkSettings::extension() const {
  if (format == SinkFormat::kParquet) return ".parquet";
  std::string text = format == SinkFormat::kNdjson ? ".ndjson" : ".txt";
  if (compression != Compression::kNone) text += compression == Compression::kGzip ? ".gz" : ".zst";
  return text;
}

std::string SinkSettings::content_type() const {
  if (compression != Compression::kNone) return compression == Compression::kGzip ? "application/gzip" : "application/zstd";
  if (format == SinkFormat::kParquet) return "application/vnd.apache.parquet";
  return format == SinkFormat::kNdjson ? "application/x-ndjson" : "text/plain";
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
