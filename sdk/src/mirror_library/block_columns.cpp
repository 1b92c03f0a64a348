// SPDX-License-Identifier: Apache-2.0
#include "block_columns.hpp"

#include <set>

#include <sluice/utf8.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/scalars.hpp>

#include "channel.hpp"
#include "strict_values.hpp"

namespace sluice::mirror {
namespace {

using blocks::Cell;
using blocks::CellKind;

constexpr std::size_t kArrowAlignment = 16;
constexpr int kArrowDecimalDigits = 38;

// kMissing unless the cell expands to a string, a number or a boolean.
JsonKind scalar_kind_of(const Cell& cell) {
  if (cell.kind == CellKind::kQuoted) return is_utf8(cell.text) ? JsonKind::kString : JsonKind::kMissing;
  if (cell.text == "true" || cell.text == "false") return JsonKind::kBool;
  return values::split_number(cell.text, values::NumberSyntax::kJson) ? JsonKind::kNumber : JsonKind::kMissing;
}

// A sink may reject a record for a repeated member, or for its nesting.
bool is_ordinary_json(JsonValue value, std::size_t depth) {
  std::set<std::string_view> names;
  for (const JsonValue item : value) {
    if (value.kind() == JsonKind::kObject && !names.insert(item.key()).second) return false;
    if (!is_ordinary_json(item, depth + 1)) return false;
  }
  return depth < kJsonNestingMax / 2;
}

// The result is missing if the cell is not ordinary JSON. The brackets keep the parser from skipping a byte order mark.
JsonValue parse_block_cell(const Cell& cell, JsonDocument& document) {
  std::string text = "[";
  if (cell.kind == CellKind::kQuoted) {
    append_json_string(cell.text, text);
  } else {
    text += cell.kind == CellKind::kNull ? "null" : cell.text;
  }
  try {
    const JsonValue array = document.parse(text += ']');
    if (array.begin() == array.end()) return {};
    const bool has_one_item = ++array.begin() == array.end();
    return has_one_item && is_ordinary_json(array, 0) ? *array.begin() : JsonValue();
  } catch (const RecordError&) {
    return {};
  }
}

bool has_flat_layout(const values::Storage& storage) {
  using enum TypeKind;
  if (storage.kind == kDecimal) return storage.precision > 0 && storage.precision <= kArrowDecimalDigits;
  return storage.kind >= kBool && storage.kind < kList && storage.kind != kJson && storage.adjust == nullptr;
}

// A validity bitmap and the values, or their offsets and bytes.
class FlatBuffers {
 public:
  static constexpr bool kIsJson = false;

  // With `is_verbatim`, a bare cell need not be JSON.
  FlatBuffers(const ColumnDecoder::Column& column, std::uint32_t rows, bool is_verbatim)
      : storage_(column.storage),
        is_strict_(column.is_strict || column.is_inferred),
        is_verbatim_(is_verbatim),
        validity_((rows + 7) / 8, '\0') {
    if (storage_.kind == TypeKind::kBool) values_ = validity_;
    if (has_offsets()) put(std::int64_t{0});
  }

  [[nodiscard]] bool add(std::uint32_t row, const Cell& cell) {
    if (cell.kind == CellKind::kNull) {
      if (!storage_.has_null) return false;
      value_.reset();
    } else {
      if (!decode(is_verbatim_ ? Cell{CellKind::kQuoted, cell.text} : cell)) return false;
      set_bit(validity_, row);
    }
    store(row);
    return true;
  }

  void finish(std::string& data, std::string& ranges) const {
    append_data_part(validity_, data, ranges);
    append_data_part(values_, data, ranges);
    if (has_offsets()) append_data_part(bytes_, data, ranges);
  }

 private:
  static void set_bit(std::string& bits, std::uint32_t row) { bits[row / 8] = static_cast<char>(bits[row / 8] | (1 << (row % 8))); }
  [[nodiscard]] bool has_offsets() const { return storage_.kind == TypeKind::kString || storage_.kind == TypeKind::kBinary; }
  void put(auto number) { values_.append(reinterpret_cast<const char*>(&number), sizeof number); }

  [[nodiscard]] bool decode(const Cell& cell) {
    const JsonKind kind = scalar_kind_of(cell);
    if (kind == JsonKind::kMissing) {
      const JsonValue nested = parse_block_cell(cell, document_);
      nested.append_json(value_.text.erase());
      return storage_.kind == TypeKind::kString && nested.kind() >= JsonKind::kArray;
    }
    const values::Fit fit = values::decode_scalar(cell.text, storage_, value_);
    return is_strict_ ? fits_strictly(cell.text, kind, storage_, fit) : fit == values::Fit::kExact;
  }

  void store(std::uint32_t row) {
    using enum TypeKind;
    switch (storage_.kind) {
      case kBool:
        if (value_.integer != 0) set_bit(values_, row);
        return;
      case kInt16:
        return put(static_cast<std::int16_t>(value_.integer));
      case kInt32:
      case kDate:
        return put(static_cast<std::int32_t>(value_.integer));
      case kFloat:
        return put(static_cast<float>(value_.real));
      case kDouble:
        return put(value_.real);
      case kDecimal:
        return put(values::parse_decimal(value_.text, storage_.precision, storage_.scale).value_or(0));
      case kString:
      case kBinary:
        return put(static_cast<std::int64_t>(bytes_.append(value_.text).size()));
      default:
        return put(value_.integer);
    }
  }

  const values::Storage& storage_;
  bool is_strict_;
  bool is_verbatim_;
  values::Value value_;
  JsonDocument document_;
  std::string validity_;
  std::string values_;
  std::string bytes_;
};

class TypedJsonLines {
 public:
  static constexpr bool kIsJson = true;

  TypedJsonLines(const ColumnDecoder::Column& column, ColumnDecoder& decoder) : column_(column), decoder_(decoder) {}

  [[nodiscard]] bool add(std::uint32_t /*row*/, const Cell& cell) {
    const Field field{.name = column_.name, .value = parse_block_cell(cell, document_)};
    lines_ += R"({"value":)";
    if (!field.value.exists() || decoder_.append(column_, field, lines_) != values::Fit::kExact) return false;
    lines_ += "}\n";
    return true;
  }

  void finish(std::string& data, std::string& ranges) const { append_data_part(lines_, data, ranges); }

 private:
  const ColumnDecoder::Column& column_;
  ColumnDecoder& decoder_;
  JsonDocument document_;
  std::string lines_;
};

}  // namespace

void append_data_part(std::string_view part, std::string& data, std::string& ranges) {
  data.resize((data.size() + kArrowAlignment - 1) / kArrowAlignment * kArrowAlignment);
  ranges.append(ranges.empty() ? "[" : ",[").append(std::to_string(data.size())) += ',';
  ranges.append(std::to_string(data.append(part).size())) += ']';
}

template <typename Buffers>
bool BlockColumns::add(std::size_t index, std::string_view name, Buffers buffers) {
  blocks::Cursor cursor = rows_.block.columns()[index].cursor(rows_.first);
  std::uint32_t nulls = 0;
  for (std::uint32_t row = 0; row < rows_.count; ++row) {
    const Cell cell = cursor.next();
    if (!buffers.add(row, cell)) return false;
    nulls += cell.kind == CellKind::kNull ? 1U : 0U;
  }
  std::string ranges;
  buffers.finish(data_, ranges);
  Members column;
  column.text("name", name).number("length", rows_.count).number("null_count", nulls).flag("is_json", Buffers::kIsJson);
  items_.append(items_.empty() ? "" : ",").append(column.json("buffers", '[' + ranges + ']').object());
  return true;
}

bool BlockColumns::add_texts(std::size_t index) {
  const ColumnDecoder::Column texts;
  return add(index, rows_.block.shape().columns[index], FlatBuffers(texts, rows_.count, /*is_verbatim=*/true));
}

bool BlockColumns::add_values(std::size_t index, const ColumnDecoder::Column& column, ColumnDecoder& decoder) {
  if (has_flat_layout(column.storage)) return add(index, column.name, FlatBuffers(column, rows_.count, /*is_verbatim=*/false));
  return add(index, column.name, TypedJsonLines(column, decoder));
}

}  // namespace sluice::mirror
