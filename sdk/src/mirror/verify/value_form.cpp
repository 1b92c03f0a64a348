// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/value_form.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <map>

#include <sluice/change/table_info.hpp>
#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>
#include <sluice/values/numbers.hpp>

namespace sluice::compare {
namespace {

constexpr auto kFormNames =
    std::to_array<std::string_view>({"text", "padded", "bytes", "number", "float", "double", "bool", "time", "json", "none"});
constexpr int kExponentMax = 400;
constexpr std::string_view kMidnight = " 00:00:00";

bool is_digits(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

template <typename Number>
bool parse_whole(std::string_view text, Number& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size();
}

// Writes a decimal number without an exponent and without redundant zeros.
void append_decimal(std::string_view text, std::string& out) {
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  if (!number || std::abs(number->written_exponent.value_or(0)) > kExponentMax) {
    out += text;
    return;
  }
  values::append_rounded(*number, std::max<std::int64_t>(number->scale(), 0), out);
}

template <typename Float>
void append_float(std::string_view text, std::string& out) {
  Float value = 0;
  if (!parse_whole(text, value) || !std::isfinite(value)) {
    out += text;
    return;
  }
  std::array<char, 64> buffer{};
  // MySQL stores -0 as 0.
  out.append(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), value == 0 ? Float{0} : value).ptr);
}

void append_time(std::string_view text, std::string& out) {
  // PostgreSQL's -infinity stands for MySQL's zero date.
  if (text.starts_with("0000-00-00") && text.find_first_of("123456789") == std::string_view::npos) text = "-infinity";
  const std::string_view era = text.ends_with(" BC") ? " BC" : "";
  text.remove_suffix(era.size());
  if (text.ends_with('Z')) text.remove_suffix(1);
  if (text.ends_with("+00")) text.remove_suffix(3);
  if (const std::size_t point = text.rfind('.'); point != std::string_view::npos && is_digits(text.substr(point + 1))) {
    const std::size_t last = text.find_last_not_of('0');
    text = text.substr(0, last == point ? point : last + 1);
  }
  std::string time(text);
  std::ranges::replace(time, 'T', ' ');
  if (time.ends_with(kMidnight)) time.resize(time.size() - kMidnight.size());
  out.append(time).append(era);
}

void append_json_value(JsonValue value, std::string& out) {
  if (value.kind() == JsonKind::kNumber) {
    append_decimal(value.text(), out);
  } else if (value.kind() == JsonKind::kArray) {
    out += '[';
    for (const JsonValue item : value) {
      if (out.back() != '[') out += ',';
      append_json_value(item, out);
    }
    out += ']';
  } else if (value.kind() == JsonKind::kObject) {
    std::map<std::string_view, JsonValue> members;
    for (const JsonValue member : value) members[member.key()] = member;
    out += '{';
    for (const auto& [name, member] : members) {
      if (out.back() != '{') out += ',';
      append_json_string(name, out);
      out += ':';
      append_json_value(member, out);
    }
    out += '}';
  } else {
    value.append_json(out);
  }
}

void append_json_text(std::string_view text, std::string& out) {
  JsonDocument document;
  try {
    append_json_value(document.parse(text), out);
  } catch (const RecordError&) {
    out += text;
  }
}

bool is_textual(Form form) {
  return form == Form::kText || form == Form::kPadded;
}

bool is_numeric(Form form) {
  return form == Form::kNumber || form == Form::kFloat || form == Form::kDouble;
}

}  // namespace

std::string_view form_name(Form form) {
  return kFormNames.at(static_cast<std::size_t>(form));
}

std::optional<Form> parse_form(std::string_view name) {
  const auto* const found = std::ranges::find(kFormNames, name);
  return found == kFormNames.end() ? std::nullopt : std::optional(static_cast<Form>(found - kFormNames.begin()));
}

CommonForm common_form(const Column& source, const Column& target) {
  if (source.form == Form::kJson && target.form == Form::kJson) {
    return source.type == target.type ? CommonForm{Form::kText, true} : CommonForm{Form::kJson, false};
  }
  if (source.form == target.form) return {source.form, true};
  if (is_textual(target.form)) {
    // A change event spells these types differently than the source database does.
    if (source.form == Form::kBool || source.form == Form::kTime) return {source.form, false};
    // The target may have a key of PostgreSQL's char(n) with or without its padding, and finds both. No source pads or trims other keys.
    const bool has_one_spelling = source.key && (source.type.starts_with(cdc::kMysqlTypePrefix) || source.type == "bpchar");
    return {source.form == Form::kPadded && !has_one_spelling ? Form::kPadded : Form::kText, true};
  }
  if (is_textual(source.form) && target.form == Form::kJson && (target.type == "json" || target.type == "jsonb"))
    return {Form::kJson, false};
  if (source.form == Form::kBool && target.form == Form::kNumber) return {Form::kBool, true};
  if (source.form == Form::kNumber && target.form == Form::kBool) return {Form::kBool, true};
  if (is_numeric(source.form) && is_numeric(target.form)) return {source.form, false};
  return {};
}

void append_canonical(Form form, std::string_view text, std::string& out) {
  switch (form) {
    case Form::kNumber:
      return append_decimal(text, out);
    case Form::kFloat:
      return append_float<float>(text, out);
    case Form::kDouble:
      return append_float<double>(text, out);
    case Form::kBool:
      out += text == "t" || text == "true" ? "1" : text == "f" || text == "false" ? "0" : text;
      return;
    case Form::kTime:
      return append_time(text, out);
    case Form::kJson:
      return append_json_text(text, out);
    default:
      out += text;
  }
}

}  // namespace sluice::compare
