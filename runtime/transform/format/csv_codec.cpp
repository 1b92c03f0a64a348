// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/csv_codec.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include <algorithm>
#include <map>

#include <sluice/base64.hpp>
#include <sluice/csv_parser.hpp>
#include <sluice/csv_writer.hpp>
#include <sluice/utf8.hpp>

#include "runtime/transform/format/schema.hpp"
#include "runtime/transform/json.hpp"

namespace sluice::format {
namespace {

class CsvCodec final : public transform::Codec {
 public:
  CsvCodec(transform::Options& options, transform::Direction direction)
      : columns_(options.texts("columns")), delimiter_(options.text("delimiter")) {
    if (columns_.empty())
      options.reject("columns", "csv needs \"columns\"; to read each file's header, set format = \"csv\" in file_source instead");
    for (const std::string_view column : columns_) {
      if (!index_.emplace(column, index_.size()).second)
        options.reject("columns", fmt::format("the column \"{}\" is listed twice", column));
    }
    if (!is_csv_delimiter(delimiter_))
      options.reject("delimiter", "the delimiter must be \"\\t\" or one punctuation character other than a quote");
    if (direction == transform::Direction::kDecode) {
      skip_header_ = options.flag("skip_header");
    } else {
      escape_formulas_ = options.flag("escape_formulas");
      ignore_unknown_fields_ = options.flag("ignore_unknown_fields");
    }
  }

  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override {
    std::string_view text = as_text(*record.payload);
    if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
    while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
    if (text.empty()) return std::nullopt;
    if (!is_utf8(text)) return fail(Errc::kDecode, "the CSV row is not valid UTF-8");
    CsvParser parser(delimiter_.front());
    if (parser.parse(text) != CsvParser::Row::kComplete)
      return fail(Errc::kDecode, "the payload is not one CSV row: it has an unbalanced quote, several rows or more than 16384 fields");
    const std::vector<std::string>& cells = parser.fields();
    if (cells.size() != columns_.size())
      return fail(Errc::kDecode,
                  fmt::format("the CSV row has {} fields, but `columns` has {}; check `delimiter`", cells.size(), columns_.size()));
    if (skip_header_ && std::ranges::equal(cells, columns_)) return std::nullopt;
    Value row = Value::object();
    for (std::size_t i = 0; i < cells.size(); ++i) row.append(arena, columns_[i], Value::string(arena.copy(cells[i])));
    return row;
  }

  Result<transform::FormatLabel> encode(const Value& value, std::string& out) override {
    if (!value.is(Kind::kObject))
      return fail(Errc::kDecode, fmt::format("a CSV row needs an object, but the value is {}", describe(value.kind())));
    std::vector<Value> cells(columns_.size());
    for (const transform::Field& field : value.fields()) {
      if (const auto found = index_.find(field.name); found != index_.end()) {
        cells[found->second] = field.value;
      } else if (!ignore_unknown_fields_) {
        return fail(Errc::kDecode,
                    fmt::format("the field \"{:.100}\" is not in `columns`; delete it, or set ignore_unknown_fields", field.name));
      }
    }
    for (const Value& cell : cells) {
      std::string text = cell.is(Kind::kBytes) ? base64_encode(cell.text()) : std::string(cell.text());
      if (cell.is_container()) SLUICE_CHECK(transform::write_json(cell, text));
      append_csv_field(text, delimiter_.front(), escape_formulas_ && !cell.is(Kind::kNumber), out);
      out += delimiter_;
    }
    out.pop_back();
    // Readers skip an empty line.
    if (out.empty()) out.assign(2, '"');
    return transform::FormatLabel{SLUICE_FORMAT_CSV};
  }

 private:
  std::vector<std::string_view> columns_;
  std::string_view delimiter_;
  std::map<std::string_view, std::size_t> index_;
  bool skip_header_ = true;
  bool escape_formulas_ = true;
  bool ignore_unknown_fields_ = false;
};

}  // namespace

std::unique_ptr<transform::Codec> make_csv_codec(transform::Options& options, transform::Direction direction) {
  using namespace transform;
  using enum config::Kind;
  static const Keys kCommon{required_key("columns", kArray), optional_key("delimiter", kString, R"(",")")};
  static const Keys kInput{optional_key("skip_header", kBool, "true")};
  static const Keys kOutput{optional_key("escape_formulas", kBool, "true"), optional_key("ignore_unknown_fields", kBool, "false")};
  options.declare(kCommon);
  options.declare(direction == Direction::kDecode ? kInput : kOutput);
  return std::make_unique<CsvCodec>(options, direction);
}

}  // namespace sluice::format
