// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <span>
#include <string>

#include <sluice/change/headers.hpp>
#include <sluice/source.hpp>

#include "connectors/lib/readers/limit_report.hpp"
#include "connectors/lib/readers/reader.hpp"
#include "connectors/lib/s3/responses.hpp"

namespace sluice::s3 {

// Appends the records of one object to a batch.
class ObjectRecords final : public readers::Consumer {
 public:
  ObjectRecords(const ObjectInfo& object, Format line_format, SourceWriter& writer, const Context& context)
      : object_(object), line_format_(line_format), writer_(writer), context_(context) {}

  bool consume(const readers::Record& record) override {
    if (const auto warning = readers::split_warning("s3", object_.key, record)) readers::report_limit(context_, *warning);
    const std::string end_offset = std::to_string(record.end_offset);
    const Header last = !record.bad_row.empty()    ? Header(readers::kBadRowHeader, record.bad_row)
                        : record.csv_error.empty() ? Header(cdc::kTableSchemaHeader, record.table_schema)
                                                   : Header("s3.csv_error", record.csv_error);
    const std::array headers{Header("s3.etag", object_.etag), Header("s3.end_offset", end_offset), last,
                             Header(readers::kJsonNullsHeader, record.json_nulls)};
    return writer_.append({.key = object_.key,
                           .payload = record.text,
                           .headers = std::span(headers).first(last.value().empty()        ? 2
                                                               : record.json_nulls.empty() ? 3
                                                                                           : 4),
                           .format = record.json ? Format::kJson : line_format_}) != AppendResult::kFull;
  }

  void warn(std::string_view text) override { context_.log(LogLevel::kWarn, object_.key + ": " + std::string(text)); }

 private:
  const ObjectInfo& object_;
  Format line_format_;
  SourceWriter& writer_;
  const Context& context_;
};

}  // namespace sluice::s3
