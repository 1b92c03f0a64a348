// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include <sluice/queue/gap_report.hpp>
#include <sluice/queue/settings.hpp>
#include <sluice/record.hpp>

#include "connectors/lib/readers/reader.hpp"
#include "connectors/lib/s3/client_settings.hpp"
#include "connectors/lib/s3/responses.hpp"

namespace sluice::s3 {

enum class Discovery : std::uint8_t { kRescan, kAscending, kModified };

constexpr auto enum_names(Discovery) {
  return std::to_array<EnumName<Discovery>>(
      {{"rescan", Discovery::kRescan}, {"ascending", Discovery::kAscending}, {"modified", Discovery::kModified}});
}

// The first three are lines, and differ in the label of the records.
enum class ObjectFormat : std::uint8_t { kRaw, kJson, kText, kCsv, kJsonValues, kAvro, kContainer, kParquet, kAuto };

constexpr auto enum_names(ObjectFormat) {
  using enum ObjectFormat;
  return std::to_array<EnumName<ObjectFormat>>({{"raw", kRaw},
                                                {"json", kJson},
                                                {"text", kText},
                                                {"csv", kCsv},
                                                {"json_values", kJsonValues},
                                                {"avro", kAvro},
                                                {"container", kContainer},
                                                {"parquet", kParquet},
                                                {"auto", kAuto}});
}

struct SourceSettings : ClientSettings, GapSettings {
  std::string prefix{};
  std::vector<std::string> include{};
  std::vector<std::string> exclude{};
  Discovery discovery = Discovery::kRescan;
  Duration scan_interval{};
  Duration audit_interval{};
  QueueStart start_from = QueueStart::kEarliest;
  std::string start_time{};
  std::int64_t start_time_us = 0;
  std::uint32_t page_size = 0;
  std::uint32_t max_objects = 0;
  ObjectFormat format = ObjectFormat::kText;
  bool detect_format = true;
  readers::CsvOptions csv{};
  std::string array_field{};
  bool detect_tables = false;
  bool skip_uploads = false;
  std::string encoding{};
  std::string plan_file{};
  std::string list_file{};
  std::shared_ptr<const readers::InputList> list{};

  static void bind(Binding<SourceSettings>& b);
  void validate() const;
  [[nodiscard]] readers::Options reader_options() const;
  // The label of records that the reader has not converted to JSON.
  [[nodiscard]] Format line_format() const;
  [[nodiscard]] bool selects(const ObjectInfo& object) const { return matches(object) && !(skip_uploads && is_upload(object)); }
  // As selects(), but with the unfinished uploads.
  [[nodiscard]] bool matches(const ObjectInfo& object) const;
  [[nodiscard]] bool is_upload(const ObjectInfo& object) const;
  [[nodiscard]] bool excludes(const std::string& key) const;
};

}  // namespace sluice::s3
