// SPDX-License-Identifier: Apache-2.0
#include "sink_settings.hpp"

#include "key_template.hpp"

namespace sluice::s3 {

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("path_template", &SinkSettings::path_template, "{stream}/{topic}/{date}/{hour}", {.min = 0, .max = 400},
             "Directory part of each object key.");
  b.optional("path_time", &SinkSettings::path_time, PathTime::kLog,
             "Timestamp for the path: the log append time, or the record's origin time if it has one.");
  b.optional("state_prefix", &SinkSettings::state_prefix, "_sluice", {.min = 1, .max = 400},
             "Directory in the bucket where the sink stores its offsets.");
  b.optional("format", &SinkSettings::format, LineFormat::kNdjson,
             "`ndjson` writes the whole record as a JSON object; `raw` writes only the payload.");
  b.choices({LineFormat::kNdjson, LineFormat::kRaw});
  b.optional("nested_payload", &SinkSettings::nested_payload, false,
             "Write a JSON payload as a nested value instead of an escaped string.");
  b.optional("compression", &SinkSettings::compression, Compression::kNone, "Compression of each object.");
  b.choices({Compression::kNone, Compression::kGzip, Compression::kZstd});
  b.optional("object_size", &SinkSettings::object_size, 64 * kMiB, {kKiB, kGiB}, "Start a new object after this many uncompressed bytes.");
  b.optional("part_size", &SinkSettings::part_size, 8 * kMiB, {5 * kMiB, 128 * kMiB},
             "Size of a multipart upload part. Each part must upload within `timeout`.");
  b.optional("buffer_size", &SinkSettings::buffer_size, 128 * kMiB, {kKiB, 16 * kGiB},
             "Upload the largest open object early when all of a worker's objects together exceed this size.");
  bind_client(b);
}

void SinkSettings::validate() const {
  validate_client();
  (void)expand_path(path_template, {"stream", "topic", 0}, 0);
  (void)state_directory();
}

std::string SinkSettings::state_directory() const {
  return as_directory(state_prefix, "/state_prefix");
}

std::string SinkSettings::extension() const {
  std::string text = format == LineFormat::kNdjson ? ".ndjson" : ".txt";
  if (compression != Compression::kNone) text += compression == Compression::kGzip ? ".gz" : ".zst";
  return text;
}

std::string SinkSettings::content_type() const {
  if (compression != Compression::kNone) return compression == Compression::kGzip ? "application/gzip" : "application/zstd";
  return format == LineFormat::kNdjson ? "application/x-ndjson" : "text/plain";
}

}  // namespace sluice::s3
