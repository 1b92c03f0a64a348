// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/csv_codec.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include <algorithm>
#include <map>

#include <sluice/base64.hpp>
#include <sluice/csv_parser.hpp>
#include <sluice/csv_writer.hpp>
#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"
#include "codec/value/schema.hpp"

namespace sluice::format {
namespace {

CsvDialect read_csv_dialect(transform::Options& options) {
  const std::string_view delimiter = options.text("delimiter");
  const std::string_view escape = options.text("escape");
  if (!escape.empty() && (!is_csv_delimiter(escape) || escape == delimiter))
    options.reject("escape", "the escape must be one punctuation character other than a quote or the delimiter");
  CsvDialect dialect{.delimiter = delimiter.empty() ? ',' : delimiter.front(),
                     .quoting = options.text("quoting") != "none",
                     .escape = escape.empty() ? '\0' : escape.front()};
  for (const std::string_view marker : options.texts("null_values")) dialect.null_values.emplace_back(marker);
  return dialect;
}

class CsvCodec final : public transform::Codec {
 public:
  CsvCodec(transform::Options& options, transform::Direction direction)
      : columns_(options.texts("columns")), delimiter_(options.text("delimiter")), dialect_(read_csv_dialect(options)) {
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
    CsvParser parser(dialect_);
    if (parser.parse(text) != CsvParser::Row::kComplete) {
      if (parser.has_too_many_fields()) return fail(Errc::kDecode, "the CSV row has more fields than the limit of 16384");
      return fail(Errc::kDecode,
                  "the payload is not one CSV row: it has an unbalanced quote or several rows; check `quoting` and `escape`");
    }
    const std::vector<std::string>& cells = parser.fields();
    if (cells.size() != columns_.size())
      return fail(Errc::kDecode,
                  fmt::format("the CSV row has {} fields, but `columns` has {}; check `delimiter`", cells.size(), columns_.size()));
    if (skip_header_ && std::ranges::equal(cells, columns_)) return std::nullopt;
    Value row = Value::object();
    for (std::size_t i = 0; i < cells.size(); ++i) {
      row.append(arena, columns_[i], parser.is_null(i) ? Value() : Value::string(arena.copy(cells[i])));
    }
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
      SLUICE_CHECK(append_cell(cell, out));
      out += delimiter_;
    }
    out.pop_back();
    // Readers skip an empty line.
    if (out.empty() && (!dialect_.quoting || !dialect_.null_values.empty()))
      return fail(Errc::kDecode, "the only cell of the CSV row would be empty, and readers skip an empty row");
    if (out.empty()) out.assign(2, '"');
    return transform::FormatLabel{SLUICE_FORMAT_CSV};
  }

 private:
  Result<void> append_cell(const Value& cell, std::string& out) const {
    if (cell.is(Kind::kNull)) {
      if (!dialect_.null_values.empty()) out += dialect_.null_values.front();
      if (dialect_.null_values.empty() && dialect_.escape == '\\') out += "\\N";
      return {};
    }
    std::string text = cell.is(Kind::kBytes) ? base64_encode(cell.text()) : std::string(cell.text());
    if (cell.is_container()) SLUICE_CHECK(transform::write_json(cell, text));
    std::string field;
    const bool escapes_formula = escape_formulas_ && !cell.is(Kind::kNumber);
    if (dialect_.quoting) {
      append_csv_field(escaped(text, ""), dialect_.delimiter, escapes_formula, field);
      if (std::ranges::count(dialect_.null_values, field) > 0) field = '"' + field + '"';
    } else {
      const std::string separators{dialect_.delimiter, '\n', '\r'};
      if (dialect_.escape == '\0' && text.find_first_of(separators) != std::string::npos)
        return fail(Errc::kDecode, "a value contains the delimiter or a line break; set `escape`, or use quoting");
      field = escaped(escapes_formula && starts_like_formula(text) ? '\'' + text : text, separators);
      if (std::ranges::count(dialect_.null_values, field) > 0)
        return fail(Errc::kDecode, fmt::format("the value \"{}\" is in null_values, and cannot be told from null without quoting", field));
    }
    out += field;
    return {};
  }

  // Escapes the escape character and `special`.
  [[nodiscard]] std::string escaped(std::string_view text, std::string_view special) const {
    if (dialect_.escape == '\0') return std::string(text);
    std::string out;
    for (const char c : text) {
      const bool escapes = c == dialect_.escape || special.contains(c);
      const std::size_t letter = escapes && dialect_.escape == '\\' ? std::string_view("\t\n\r").find(c) : std::string_view::npos;
      if (escapes) out += dialect_.escape;
      out += letter == std::string_view::npos ? c : "tnr"[letter];
    }
    return out;
  }

  std::vector<std::string_view> columns_;
  std::string_view delimiter_;
  CsvDialect dialect_;
  std::map<std::string_view, std::size_t> index_;
  bool skip_header_ = true;
  bool escape_formulas_ = true;
  bool ignore_unknown_fields_ = false;
};

}  // namespace

std::unique_ptr<transform::Codec> make_csv_codec(transform::Options& options, transform::Direction direction) {
  using namespace transform;
  using enum config::Kind;
  static const Keys kCommon{required_key("columns", kArray), optional_key("delimiter", kString, R"(",")"),
                            choice_key("quoting", {"double", "none"}), optional_key("escape"), optional_key("null_values", kArray)};
  static const Keys kInput{optional_key("skip_header", kBool, "true")};
  static const Keys kOutput{optional_key("escape_formulas", kBool, "true"), optional_key("ignore_unknown_fields", kBool, "false")};
  options.declare(kCommon);
  options.declare(direction == Direction::kDecode ? kInput : kOutput);
  return std::make_unique<CsvCodec>(options, direction);
}

}  // namespace sluice::format
