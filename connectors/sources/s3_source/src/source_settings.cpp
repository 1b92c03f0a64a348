// SPDX-License-Identifier: Apache-2.0
#include "source_settings.hpp"

#include <fnmatch.h>

#include <algorithm>

#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/parquet/data_set.hpp"
#include "connectors/lib/readers/input_list.hpp"
#include "connectors/lib/readers/parquet_reader.hpp"
#include "connectors/lib/readers/selection/uploads.hpp"

namespace sluice::s3 {

void SourceSettings::bind(Binding<SourceSettings>& b) {
  b.optional("prefix", &SourceSettings::prefix, "", {.min = 0, .max = 1024}, "List only keys that start with this text.");
  b.optional("include", &SourceSettings::include, {"*"}, "Read keys that match one of these globs. `*` also matches slashes.");
  b.optional("exclude", &SourceSettings::exclude, {"_sluice/*"}, "Skip keys that match one of these globs.");
  b.optional("discovery", &SourceSettings::discovery, Discovery::kRescan,
             "`rescan` and `modified` find every new or replaced object; `ascending` finds only keys after the last one read.");
  b.optional("start_from", &SourceSettings::start_from, QueueStart::kEarliest, "`latest` skips the objects that exist at the first start.");
  b.optional("start_time", &SourceSettings::start_time, "", "RFC 3339 time. Skip objects with an earlier `LastModified`.");
  b.normalize([](SourceSettings& settings) {
    settings.start_time_us = rfc3339_to_us(settings.start_time).value_or(0);
    settings.list = readers::InputList::load(settings.list_file);
  });
  bind_gaps(b);
  b.optional("scan_interval", &SourceSettings::scan_interval, std::chrono::seconds(30), {Duration{10}, std::chrono::hours(24)},
             "Pause between listings.");
  b.optional("audit_interval", &SourceSettings::audit_interval, std::chrono::hours(1), {Duration{0}, std::chrono::hours(24 * 30)},
             "Pause between the full listings with which `ascending` reports late keys. 0 turns them off.");
  b.optional("page_size", &SourceSettings::page_size, 1000, {1, 1000}, "Keys per list request.");
  b.optional("max_objects", &SourceSettings::max_objects, 100'000, {1, 100'000},
             "Maximum number of objects that `rescan` tracks, or that `modified` reads between two listings.");
  b.optional("format", &SourceSettings::format, ObjectFormat::kText,
             "How objects are divided into records. `raw`, `json` and `text` are lines with that label, which is not validated. "
             "`auto` chooses by each object's content and key.");
  b.optional("detect_format", &SourceSettings::detect_format, true,
             "With `text` or `json`, recognise Parquet, Avro containers, indented JSON and container logs, and read them as such.");
  b.optional("detect_tables", &SourceSettings::detect_tables, false, readers::kDetectTablesDescription);
  b.optional("skip_uploads", &SourceSettings::skip_uploads, false, readers::kSkipUploadsDescription);
  b.optional("array_field", &SourceSettings::array_field, "", {.min = 0, .max = 1024},
             "The member of each top-level JSON object whose array holds the records. `.` is the object itself.");
  b.section("csv", &SourceSettings::csv, "How to read CSV objects.");
  b.optional("encoding", &SourceSettings::encoding, "auto",
             "`auto` (UTF-8, UTF-16 or UTF-32), `binary`, or an iconv name such as `windows-1252`.");
  b.optional("plan_file", &SourceSettings::plan_file, "", "Set by `sluice copy`: a file with the layout and the columns of its input.");
  b.path("plan_file");
  b.optional("list_file", &SourceSettings::list_file, "", "Set by `sluice copy`: a file that lists which of the matching objects to read.");
  b.path("list_file");
  b.required<std::string>("bucket", &SourceSettings::bucket, {.min = 3, .max = 255}, "Name of an existing bucket.");
  bind_client(b);
}

void SourceSettings::validate() const {
  validate_client();
  validate_gaps();
  if (!start_time.empty() && !rfc3339_to_us(start_time))
    throw ConfigError("/start_time", '"' + start_time + "\" is not an RFC 3339 time such as 2026-03-01T12:30:00Z");
  if (!start_time.empty() && start_from == QueueStart::kLatest) throw ConfigError("/start_time", "set either `start_time` or `start_from`");
  reader_options().check();
}

readers::Options SourceSettings::reader_options() const {
  using readers::FileFormat;
  // A line cut here exceeds the largest max_record_bytes (8 MiB) even in UTF-32, so the daemon never takes it for a whole record.
  constexpr std::size_t kLineBytesMax = 33 << 20;
  FileFormat file_format = detect_format && format != ObjectFormat::kRaw ? FileFormat::kDetected : FileFormat::kLines;
  if (format == ObjectFormat::kCsv) file_format = FileFormat::kCsv;
  if (format == ObjectFormat::kJsonValues) file_format = FileFormat::kJsonValues;
  if (format == ObjectFormat::kAvro) file_format = FileFormat::kAvro;
  if (format == ObjectFormat::kContainer) file_format = FileFormat::kContainer;
  if (format == ObjectFormat::kParquet) file_format = FileFormat::kParquet;
  if (format == ObjectFormat::kAuto) file_format = FileFormat::kAuto;
  return {.format = file_format,
          .lines = {.max_line_bytes = kLineBytesMax, .cut_long_lines = true, .encoding = encoding},
          .csv = csv,
          .array_field = array_field,
          .detects_tables = detect_tables,
          .allows_binary = format == ObjectFormat::kRaw,
          .has_line_setting = false,
          .list = list};
}

Format SourceSettings::line_format() const {
  if (format == ObjectFormat::kRaw) return Format::kRaw;
  return format == ObjectFormat::kJson ? Format::kJson : Format::kText;
}

bool SourceSettings::is_upload(const ObjectInfo& object) const {
  return !list && readers::is_unwanted_upload(object.key, include);
}

bool SourceSettings::matches(const ObjectInfo& object) const {
  if (object.size == 0 || (object.modified_us != 0 && object.modified_us < start_time_us)) return false;
  if (excludes(object.key) || (list && list->find(object.key) == nullptr)) return false;
  // The prefix spells out every name that begins inside it.
  std::size_t start = prefix.size();
  if (!prefix.empty() && !prefix.ends_with('/')) start = std::min(object.key.find('/', start), object.key.size());
  const std::string_view below = std::string_view(object.key).substr(std::min(start, object.key.size()));
  const bool is_parquet = readers::is_named_parquet(reader_options(), object.key);
  return std::ranges::any_of(include, [&](const std::string& glob) {
    if (::fnmatch(glob.c_str(), object.key.c_str(), 0) != 0) return false;
    if (!parquet::is_hidden(below, is_parquet, {})) return true;
    std::vector<std::string> names(1);
    for (const char c : glob) c == '/' ? (void)names.emplace_back() : names.back().push_back(c);
    return !parquet::is_hidden(below, is_parquet, names);
  });
}

bool SourceSettings::excludes(const std::string& key) const {
  return std::ranges::any_of(exclude, [&](const std::string& glob) { return ::fnmatch(glob.c_str(), key.c_str(), 0) == 0; });
}

}  // namespace sluice::s3
