// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/parquet_export.hpp"

#include <fstream>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/parquet/file_writer.hpp"
#include "connectors/lib/parquet/row_converter.hpp"
#include "connectors/lib/parquet/tables.hpp"
#include "connectors/lib/writers/output_file.hpp"

namespace sluice::writers {
namespace {

class SpoolConverter {
 public:
  SpoolConverter(const std::string& spool, const std::string& path, const parquet::WriterSettings& settings, const Context& context)
      : spool_(spool), path_(path), settings_(settings), context_(context) {}

  // Returns false if the columns have changed too late for this file. The next call then starts with all of them.
  bool write() {
    std::ifstream lines(spool_, std::ios::binary);
    std::string line;
    if (!std::getline(lines, line)) throw_export_error("read", spool_);
    if (!schema_) schema_ = described_schema(line);
    OutputFile file(path_);
    parquet::FileWriter writer(settings_, layout_, schema_, context_.stop());
    bool fits = true;
    while (std::getline(lines, line)) {
      if (line.starts_with('[')) {
        json_nulls_ = line;
        continue;
      }
      convert(line);
      fits = fits && writer.accepts(schema_);
      if (!fits) continue;
      writer.extend(schema_);
      writer.append(row_);
      file.write(writer.output());
      writer.clear_output();
    }
    if (lines.bad()) throw_export_error("read", spool_);
    if (fits) file.write(writer.finish());
    return fits;
  }

  [[nodiscard]] const std::set<std::string>& inexact() const { return inexact_; }

 private:
  parquet::SchemaPtr described_schema(std::string_view line) {
    const JsonValue description = document_.parse(line);
    const std::string_view name = description["name"].text();
    const std::string_view value = description["value"].text();
    const sluice_header header{{name.data(), name.size()}, {reinterpret_cast<const std::uint8_t*>(value.data()), value.size()}};
    sluice_record record{};
    record.headers = &header;
    record.header_count = 1;
    layout_.omits_nulls = value.empty();  // a described column stays, because one file cannot conflict with another
    return parquet::Tables(settings_)
        .find(Record(record), {}, {.follows_schema = true, .has_whole_rows = true, .types = {.native_types = true, .narrow_numbers = true}})
        ->schema;
  }

  void convert(std::string_view line) {
    context_.throw_if_cancelled();
    const JsonValue object = document_.parse(line);
    if (const parquet::SchemaPtr extended = converter_.convert(schema_, object, row_, json_nulls_, kRules); extended != schema_)
      schema_ = converter_.convert(extended, object, row_, json_nulls_, kRules);
    json_nulls_.clear();
    for (const parquet::Misfit& misfit : row_.misfits) {
      if (misfit.fit > values::Fit::kRespelled) inexact_.insert(schema_->path(misfit.column));
    }
  }

  static constexpr parquet::InferenceRules kRules{.infer_types = true};

  const std::string& spool_;
  const std::string& path_;
  const parquet::WriterSettings& settings_;
  const Context& context_;
  parquet::FileLayout layout_;
  parquet::RowConverter converter_{settings_.max_columns};
  parquet::SchemaPtr schema_;
  parquet::Row row_;
  JsonDocument document_;
  std::string json_nulls_;  // of the next row
  std::set<std::string> inexact_;
};

}  // namespace

std::string spool_header(std::string_view name, std::string_view value) {
  std::string line;
  JsonWriter(line, JsonWriter::Text::kUnchecked).begin_object().key("name").string(name).key("value").string(value).end_object();
  return line + '\n';
}

std::set<std::string> convert_to_parquet(const std::string& spool, const std::string& path, const parquet::WriterSettings& settings,
                                         const Context& context) {
  SpoolConverter converter(spool, path, settings, context);
  while (!converter.write()) context.log(LogLevel::kInfo, "writing the file again with all its columns");
  return converter.inexact();
}

}  // namespace sluice::writers
