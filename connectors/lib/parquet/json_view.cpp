// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/json_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstring>
#include <set>
#include <stdexcept>
#include <utility>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>

#include <sluice/values/times.hpp>

namespace sluice::parquet {
namespace {

template <typename T>
T load_value(const void* buffer, std::int64_t slot) {
  T value{};
  std::memcpy(&value, static_cast<const char*>(buffer) + (slot * static_cast<std::int64_t>(sizeof(T))), sizeof(T));
  return value;
}

bool is_bit_set(const void* bits, std::int64_t slot) {
  return (load_value<std::uint8_t>(bits, slot / 8) >> (slot % 8) & 1) != 0;
}

template <typename T>
void append_number(T value, std::string& out) {
  std::array<char, 40> text{};
  out.append(text.data(), std::to_chars(text.data(), text.data() + text.size(), value).ptr);
}

template <typename Real>
void append_floating(Real value, std::string& out) {
  if (std::isnan(value)) {
    out += R"("NaN")";
  } else if (std::isinf(value)) {
    out += value < 0 ? R"("-Infinity")" : R"("Infinity")";
  } else {
    const std::size_t start = out.size();
    append_number(value, out);
    if (out.find_first_of(".e", start) == std::string::npos) out += ".0";  // a sink then infers the same type for every value
  }
}

float half_to_float(std::uint16_t bits) {
  const int exponent = bits >> 10 & 0x1F;
  const int fraction = bits & 0x3FF;
  float size = std::ldexp(static_cast<float>(exponent == 0 ? 2 * fraction : fraction + 0x400), exponent - 25);
  if (exponent == 0x1F) size = fraction == 0 ? INFINITY : NAN;
  return bits >> 15 != 0 ? -size : size;
}

std::string_view extension_name(const char* metadata) {
  if (metadata == nullptr) return {};
  const auto count = load_value<std::int32_t>(metadata, 0);
  metadata += 4;
  const auto next_text = [&] {
    const std::string_view text(metadata + 4, load_value<std::int32_t>(metadata, 0));
    metadata = text.data() + text.size();
    return text;
  };
  for (std::int32_t i = 0; i < count; ++i) {
    const std::string_view key = next_text();
    const std::string_view value = next_text();
    if (key == "ARROW:extension:name") return value;
  }
  return {};
}

// Removes a number and the comma after it.
int take_parameter(std::string_view& text, int fallback) {
  text.remove_prefix(std::from_chars(text.data(), text.data() + text.size(), fallback).ptr - text.data());
  if (text.starts_with(',')) text.remove_prefix(1);
  return fallback;
}

}  // namespace

JsonView::JsonView(const ArrowSchema& schema, const ArrowArray& array, const ArrowArray* nanoseconds)
    : array_(&array), nanoseconds_(nanoseconds), name_(schema.name != nullptr ? schema.name : "") {
  if (!is_utf8(name_)) throw std::runtime_error("a column name is not valid UTF-8");
  read_format(schema.format);
  const std::string_view extension = extension_name(schema.metadata);
  if (form_ == Form::kText && extension == "arrow.json") form_ = Form::kJson;
  if (form_ == Form::kBytes && extension == "arrow.uuid" && width_ == 16) form_ = Form::kUuid;
  if (schema.dictionary != nullptr) {
    form_ = Form::kDictionary;
    children_.emplace_back(*schema.dictionary, *array.dictionary, nullptr);
  }
  for (std::int64_t i = 0; i < schema.n_children; ++i) {
    children_.emplace_back(*schema.children[i], *array.children[i], nanoseconds != nullptr ? nanoseconds->children[i] : nullptr);
  }
  if (form_ == Form::kStruct) write_template("{}");
}

void JsonView::write_template(std::string_view last_members) {
  after_values_.clear();
  JsonWriter json(after_values_, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (JsonView& member : children_) member.before_value_ = std::exchange(json.key(member.name_).next_value(), {});
  json.raw_members(last_members).end_object();
}

void JsonView::read_format(std::string_view format) {
  using enum Form;
  struct Known {
    std::string_view format;
    Form form;
    std::int64_t width = 0;
    Layout layout = Layout::kFixed;
  };
  constexpr Layout kOffsets = Layout::kOffsets;
  constexpr Layout kView = Layout::kView;
  static constexpr auto kKnown = std::to_array<Known>({{"n", kNull},
                                                       {"b", kBool},
                                                       {"c", kSigned, 1},
                                                       {"s", kSigned, 2},
                                                       {"i", kSigned, 4},
                                                       {"l", kSigned, 8},
                                                       {"C", kUnsigned, 1},
                                                       {"S", kUnsigned, 2},
                                                       {"I", kUnsigned, 4},
                                                       {"L", kUnsigned, 8},
                                                       {"e", kReal, 2},
                                                       {"f", kReal, 4},
                                                       {"g", kReal, 8},
                                                       {"u", kText, 4, kOffsets},
                                                       {"U", kText, 8, kOffsets},
                                                       {"vu", kText, 0, kView},
                                                       {"z", kBytes, 4, kOffsets},
                                                       {"Z", kBytes, 8, kOffsets},
                                                       {"vz", kBytes, 0, kView},
                                                       {"tdD", kDate, 4},
                                                       {"tdm", kDate, 8},
                                                       {"+l", kList, 4, kOffsets},
                                                       {"+L", kList, 8, kOffsets},
                                                       {"+vl", kList, 4, kView},
                                                       {"+vL", kList, 8, kView},
                                                       {"+m", kMap, 4, kOffsets},
                                                       {"+s", kStruct}});
  for (const Known& known : kKnown) {
    if (known.format != format) continue;
    form_ = known.form;
    width_ = known.width;
    layout_ = known.layout;
    return;
  }
  if (!read_parameterized_format(format))
    throw std::runtime_error(fmt::format("the column {} has the unsupported Arrow type {}", name_, format));
}

bool JsonView::read_parameterized_format(std::string_view format) {
  std::string_view parameters = format.substr(format.find(':') + 1);
  if (format.starts_with("d:")) {
    form_ = Form::kDecimal;
    precision_ = take_parameter(parameters, 0);
    scale_ = take_parameter(parameters, 0);
    width_ = take_parameter(parameters, 128) / 8;
    return width_ >= 4 && width_ <= 32;
  }
  if (format.starts_with("w:") || format.starts_with("+w:")) {
    form_ = format[0] == 'w' ? Form::kBytes : Form::kList;
    width_ = take_parameter(parameters, 0);
    return true;
  }
  const std::size_t unit = format.size() >= 3 && format[0] == 't' ? std::string_view("smun").find(format[2]) : std::string_view::npos;
  if (unit == std::string_view::npos || format[1] == 'i') return false;
  form_ = format[1] == 's' ? Form::kTimestamp : Form::kTime;  // a duration is written like a time
  scale_ = 3 * static_cast<int>(unit);
  width_ = format[1] == 't' && scale_ <= 3 ? 4 : 8;
  zoned_ = !parameters.empty();
  is_duration_ = format[1] == 'D';
  return true;
}

void JsonView::quote_json(std::string_view name, bool at_any_depth) {
  for (JsonView& child : children_) {
    JsonView& values = child.form_ == Form::kList ? child.children_.front() : child;
    if (child.name_ == name && (at_any_depth || values.form_ == Form::kJson)) values.quote_documents();
  }
}

void JsonView::quote_documents() {
  if (form_ == Form::kJson) form_ = Form::kText;
  // A map with other keys is itself one document.
  if (form_ == Form::kMap && children_[0].children_[0].form_ != Form::kText) return;
  for (JsonView& child : children_) child.quote_documents();
}

const JsonView* JsonView::member(std::string_view name) const {
  const auto found = std::ranges::find(children_, name, &JsonView::name_);
  return found == children_.end() ? nullptr : &*found;
}

Type JsonView::scalar_type() const {
  using enum TypeKind;
  const Type clock{.scale = std::max(scale_, 3), .accepts_count = true};
  const auto with_kind = [](Type type, TypeKind kind) {
    type.kind = kind;
    return type;
  };
  switch (form_) {
    case Form::kBool:
      return {.kind = kBool};
    case Form::kSigned:
    case Form::kUnsigned: {
      const std::int64_t bytes = form_ == Form::kSigned ? width_ : 2 * width_;
      if (bytes > 8) return {.kind = kDecimal, .precision = 20};
      if (bytes == 8) return {.kind = kInt64};
      return {.kind = bytes == 4 ? kInt32 : kInt16};
    }
    case Form::kReal:
      return {.kind = width_ == 8 ? kDouble : kFloat};
    case Form::kDecimal:
      if (scale_ < 0 || scale_ > precision_) return {.kind = kOther};
      return {.kind = kDecimal, .precision = precision_, .scale = scale_};
    case Form::kText:
      return {.kind = kString};
    case Form::kJson:
      return {.kind = kJson};
    case Form::kBytes:
      return {.kind = kBinary};
    case Form::kUuid:
      return {.kind = kUuid};
    case Form::kDate:
      return {.kind = kDate};
    case Form::kTime:
      return is_duration_ ? Type{.kind = kOther} : with_kind(clock, kTime);
    case Form::kTimestamp:
      return with_kind(clock, zoned_ ? kTimestampTz : kTimestamp);
    default:
      return {};
  }
}

Type JsonView::type(const ArrowSchema* nanoseconds) const {
  if (form_ == Form::kDictionary) return children_[0].type(nullptr);
  // INT96 has nanoseconds and any year, which no timestamp column holds.
  if (form_ == Form::kTimestamp && scale_ != 9 && nanoseconds != nullptr && std::string_view(nanoseconds->format).starts_with("tsn"))
    return {.kind = TypeKind::kOther};
  if (form_ < Form::kList) return scalar_type();
  Type nested{.kind = form_ == Form::kList ? TypeKind::kList : TypeKind::kStruct};
  for (std::size_t i = 0; i < children_.size(); ++i) {
    nested.children.push_back(children_[i].type(nanoseconds != nullptr ? nanoseconds->children[i] : nullptr));
    if (form_ == Form::kStruct) nested.names.emplace_back(children_[i].name_);
  }
  if (form_ != Form::kMap) return nested;
  if (children_[0].children_[0].form_ != Form::kText) return {.kind = TypeKind::kJson};
  return {.kind = TypeKind::kMap, .children = std::move(nested.children[0].children)};
}

std::int64_t JsonView::integer_at(int buffer, std::int64_t slot) const {
  const void* const values = array_->buffers[buffer];
  if (width_ == 8) return load_value<std::int64_t>(values, slot);
  if (width_ == 4) return load_value<std::int32_t>(values, slot);
  if (width_ == 2) return load_value<std::int16_t>(values, slot);
  return (load_value<std::uint8_t>(values, slot) ^ 0x80) - 0x80;
}

std::uint64_t JsonView::unsigned_at(std::int64_t slot) const {
  return static_cast<std::uint64_t>(integer_at(1, slot)) & ~std::uint64_t{0} >> (64 - (8 * width_));
}

std::pair<std::int64_t, std::int64_t> JsonView::range_at(std::int64_t slot) const {
  if (layout_ == Layout::kFixed) return {slot * width_, (slot + 1) * width_};
  const std::int64_t begin = integer_at(1, slot);
  return {begin, layout_ == Layout::kOffsets ? integer_at(1, slot + 1) : begin + integer_at(2, slot)};
}

std::string_view JsonView::bytes_at(std::int64_t slot) const {
  if (layout_ != Layout::kView) {
    const auto [begin, end] = range_at(slot);
    return {static_cast<const char*>(array_->buffers[layout_ == Layout::kFixed ? 1 : 2]) + begin, static_cast<std::size_t>(end - begin)};
  }
  const char* const view = static_cast<const char*>(array_->buffers[1]) + (16 * slot);
  const auto size = load_value<std::uint32_t>(view, 0);
  if (size <= 12) return {view + 4, size};
  return {static_cast<const char*>(array_->buffers[2 + load_value<std::int32_t>(view, 2)]) + load_value<std::int32_t>(view, 3), size};
}

void JsonView::append_real(std::int64_t slot, std::string& out) const {
  const void* const values = array_->buffers[1];
  if (width_ == 8) return append_floating(load_value<double>(values, slot), out);
  append_floating(width_ == 4 ? load_value<float>(values, slot) : half_to_float(load_value<std::uint16_t>(values, slot)), out);
}

std::string_view JsonView::text_at(std::int64_t slot) const {
  const std::string_view text = bytes_at(slot);
  if (!is_utf8(text)) throw std::runtime_error(fmt::format("a string in the column {} is not valid UTF-8", name_));
  return text;
}

void JsonView::append_text(std::int64_t slot, JsonDocument& scratch, std::string& out) const {
  const std::string_view text = text_at(slot);
  if (form_ != Form::kJson) return append_json_string(text, out);
  try {
    scratch.parse(text).append_json(out);
  } catch (const RecordError&) {
    append_json_string(text, out);
  }
}

void JsonView::append_quoted(std::int64_t slot, std::string& out) const {
  out += '"';
  if (form_ == Form::kBytes) {
    out += base64_encode(bytes_at(slot));
  } else if (form_ == Form::kUuid) {
    for (std::size_t i = 0; i < 16; ++i) {
      if (i >= 4 && i <= 10 && i % 2 == 0) out += '-';
      out += fmt::format("{:02x}", static_cast<unsigned char>(bytes_at(slot)[i]));
    }
  } else if (const std::int64_t count = integer_at(1, slot); form_ == Form::kDate) {
    values::append_date(width_ == 4 ? count : count / 86'400'000, out);
  } else if (form_ == Form::kTime) {
    values::append_time(count, scale_, out);
  } else {
    // The twin of any other timestamp has the same count, and the unit of its own type.
    const std::uint64_t twin = nanoseconds_ != nullptr ? load_value<std::uint64_t>(nanoseconds_->buffers[1], slot) : 0;
    const std::uint64_t rest = twin - (static_cast<std::uint64_t>(count) * 1000);
    const bool has_nanoseconds = nanoseconds_ != nullptr && twin != static_cast<std::uint64_t>(count) && rest > 0 && rest < 1000;
    values::append_timestamp(has_nanoseconds ? (values::Int128{count} * 1000) + rest : count, has_nanoseconds ? 9 : scale_, zoned_, out);
  }
  out += '"';
}

void JsonView::append_container(std::int64_t slot, JsonDocument& scratch, std::string& out) const {
  if (form_ == Form::kStruct) {
    for (const JsonView& member : children_) member.append(slot, scratch, out.append(member.before_value_));
    out += after_values_;
    return;
  }
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  const JsonView& element = children_[0];
  const bool is_object = form_ == Form::kMap && element.children_[0].form_ == Form::kText;
  is_object ? json.begin_object() : json.begin_array();
  std::string key;
  for (auto [at, end] = range_at(slot); at < end; ++at) {
    const std::int64_t entry = at + element.array_->offset;
    if (form_ == Form::kList) {
      element.append(at, scratch, json.next_value());
    } else if (is_object) {
      key.clear();
      element.children_[0].append(entry, scratch, key);
      element.children_[1].append(entry, scratch, json.raw_key(key).next_value());
    } else {
      element.children_[0].append(entry, scratch, json.begin_array().next_value());
      element.children_[1].append(entry, scratch, json.next_value());
      json.end_array();
    }
  }
  is_object ? json.end_object() : json.end_array();
}

bool JsonView::is_null(std::int64_t index) const {
  if (index < 0 || index >= array_->length) throw std::runtime_error(fmt::format("the column {} is corrupt", name_));
  const std::int64_t slot = index + array_->offset;
  return form_ == Form::kNull || (array_->null_count != 0 && array_->buffers[0] != nullptr && !is_bit_set(array_->buffers[0], slot));
}

std::vector<std::string_view> JsonView::json_nulls(std::int64_t index) const {
  constexpr std::string_view kSpace = " \t\r\n";
  std::vector<std::string_view> names;
  const std::int64_t slot = index + array_->offset;
  for (const JsonView& child : children_) {
    if (child.form_ != Form::kJson || child.is_null(slot)) continue;
    std::string_view text = child.bytes_at(slot + child.array_->offset);
    text = text.substr(0, text.find_last_not_of(kSpace) + 1);
    if (!text.empty() && text.substr(text.find_first_not_of(kSpace)) == "null") names.push_back(child.name_);
  }
  return names;
}

std::vector<std::string> JsonView::scalar_names() const {
  std::vector<std::string> names;
  std::set<std::string_view> seen;
  for (const JsonView& member : children_) {
    const Form form = member.form_ == Form::kDictionary ? member.children_[0].form_ : member.form_;
    if (form == Form::kJson || form >= Form::kDictionary || !seen.insert(member.name_).second) return {};
    names.emplace_back(member.name_);
  }
  return names;
}

blocks::Cell JsonView::cell_at(std::int64_t index, JsonDocument& scratch, std::string& text) const {
  if (is_null(index)) return {};
  const std::int64_t slot = index + array_->offset;
  if (form_ == Form::kText) return {blocks::CellKind::kQuoted, text_at(slot)};
  if (form_ == Form::kDictionary) return children_[0].cell_at(static_cast<std::int64_t>(unsigned_at(slot)), scratch, text);
  text.clear();
  append(index, scratch, text);
  // The other strings have no escapes.
  if (text.starts_with('"')) return {blocks::CellKind::kQuoted, std::string_view(text).substr(1, text.size() - 2)};
  return {blocks::CellKind::kBare, text};
}

void JsonView::read_cells(std::int64_t index, JsonDocument& scratch, std::span<std::string> texts, std::span<blocks::Cell> cells) const {
  for (std::size_t i = 0; i < children_.size(); ++i) cells[i] = children_[i].cell_at(index + array_->offset, scratch, texts[i]);
}

void JsonView::append(std::int64_t index, JsonDocument& scratch, std::string& out) const {
  if (is_null(index)) {
    out += "null";
    return;
  }
  const std::int64_t slot = index + array_->offset;
  switch (form_) {
    case Form::kBool:
      out += is_bit_set(array_->buffers[1], slot) ? "true" : "false";
      return;
    case Form::kSigned:
      return append_number(integer_at(1, slot), out);
    case Form::kUnsigned:
      return append_number(unsigned_at(slot), out);
    case Form::kReal:
      return append_real(slot, out);
    case Form::kDecimal:
      return values::append_decimal(bytes_at(slot), scale_, out);
    case Form::kText:
    case Form::kJson:
      return append_text(slot, scratch, out);
    case Form::kDictionary:
      return children_[0].append(static_cast<std::int64_t>(unsigned_at(slot)), scratch, out);
    case Form::kList:
    case Form::kMap:
    case Form::kStruct:
      return append_container(slot, scratch, out);
    default:
      return append_quoted(slot, out);
  }
}

}  // namespace sluice::parquet
