// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/row_group.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>

#include <sluice/blocks/typed.hpp>

namespace sluice::parquet {
namespace {

using std::string_view_literals::operator""sv;

static_assert(std::endian::native == std::endian::little);
// The interface's encoding of key-value pairs, with 32-bit counts. It gives the column Parquet's logical type JSON.
constexpr std::string_view kJsonExtension =
    "\2\0\0\0\24\0\0\0ARROW:extension:name\12\0\0\0arrow.json\30\0\0\0ARROW:extension:metadata\0\0\0\0"sv;

std::size_t fixed_width(const Column& column) {
  switch (column.type) {
    case TypeKind::kBool:
      return 1;  // packed on export
    case TypeKind::kInt32:
    case TypeKind::kFloat:
    case TypeKind::kDate:
      return 4;
    case TypeKind::kTime:
      return column.scale == 3 ? 4 : 8;
    case TypeKind::kInt64:
    case TypeKind::kDouble:
    case TypeKind::kTimestamp:
    case TypeKind::kTimestampTz:
      return 8;
    case TypeKind::kDecimal:
      return column.is_unsigned ? 8 : 16;
    default:
      return 0;
  }
}

std::string arrow_format(const Column& column) {
  // In the order of TypeKind. No column has the kinds without a format.
  static constexpr std::array kFormats{"n", "",  "b", "",    "i",  "l",  "f",  "g",  "d",  "u",
                                       "z", "u", "",  "tdD", "tt", "ts", "ts", "+l", "+m", "+s"};
  std::string format = kFormats[static_cast<std::size_t>(column.type)];
  if (column.is_unsigned) return "L";
  if (column.type == TypeKind::kDecimal) return fmt::format("d:{},{}", column.precision, column.scale);
  if (column.type >= TypeKind::kTime && column.type <= TypeKind::kTimestampTz) format += "mun"[(column.scale / 3) - 1];
  if (column.type == TypeKind::kTimestamp) format += ':';
  if (column.type == TypeKind::kTimestampTz) format += ":UTC";
  return format;
}

void convert_integers_to_doubles(ColumnBytes& values) {
  for (std::size_t at = 0; at < values.size(); at += 8) {
    std::int64_t integer = 0;
    std::memcpy(&integer, values.data() + at, 8);
    const auto real = static_cast<double>(integer);
    std::memcpy(values.data() + at, &real, 8);
  }
}

void convert_dates_to_timestamps(ColumnBytes& values) {
  const std::size_t count = values.size() / 4;
  values.resize(count * 8);
  for (std::size_t i = count; i-- > 0;) {
    std::int32_t days = 0;
    std::memcpy(&days, values.data() + (i * 4), 4);
    const std::int64_t microseconds = days * blocks::kDayMicroseconds;  // an inferred date has a year of four digits
    std::memcpy(values.data() + (i * 8), &microseconds, 8);
  }
}

void pack_booleans(ColumnBytes& values) {
  std::string bits((values.size() + 7) / 8, '\0');
  for (std::size_t i = 0; i < values.size(); ++i) bits[i / 8] = static_cast<char>(bits[i / 8] | values.data()[i] << (i % 8));
  values.resize(bits.size());
  std::ranges::copy(bits, values.data());
}

// The structures own nothing.
template <typename Structure>
void release_borrowed(Structure* structure) {
  structure->release = nullptr;
}

}  // namespace

void RowGroup::extend(SchemaPtr schema) {
  buffers_.resize(schema->size());
  for (Buffers& buffers : buffers_) buffers.member_bytes = 1;
  bytes_ = 0;
  // A column's id is above its parent's.
  for (auto id = static_cast<ColumnId>(schema->size()); id-- > 0;) {
    const Column& column = (*schema)[id];
    Buffers& buffers = buffers_[id];
    if (column.type == TypeKind::kDouble && buffers.width != 0 && (*schema_)[id].type != TypeKind::kDouble)
      convert_integers_to_doubles(buffers.values);
    if (is_timestamp(column.type) && buffers.width == 4) convert_dates_to_timestamps(buffers.values);
    buffers.width = fixed_width(column);
    buffers.has_offsets = buffers.width == 0 && column.type != TypeKind::kUnknown && column.type != TypeKind::kStruct;
    // A list's elements may be nulls from before their type was known.
    if (buffers.has_offsets) buffers.offsets.resize(buffers.length);
    if (buffers.width != 0) buffers.values.resize(buffers.length * buffers.width);
    buffers.member_bytes += buffers.width + (buffers.has_offsets ? 4 : 0);
    if (buffers.has_offsets) bytes_ += buffers.values.size();
    buffers.parent = column.parent;
    buffers.is_member = id != kRoot && (*schema)[column.parent].type == TypeKind::kStruct;
    if (buffers.is_member) {
      buffers_[column.parent].member_bytes += buffers.member_bytes;
    } else {
      bytes_ += buffers.length * buffers.member_bytes;
    }
  }
  schema_ = std::move(schema);
}

void RowGroup::clear() {
  for (Buffers& buffers : buffers_) {
    buffers.length = 0;
    buffers.validity.clear();
    buffers.values.resize(0);
    buffers.offsets.clear();
  }
  extend(SchemaPtr(schema_));
}

std::int32_t RowGroup::end_offset(ColumnId id) const {
  const Column& column = (*schema_)[id];
  return static_cast<std::int32_t>(column.children.empty() ? buffers_[id].values.size() : buffers_[column.children.front()].length);
}

void RowGroup::fill_nulls(ColumnId id, std::size_t length) {
  Buffers& buffers = buffers_[id];
  buffers.validity.resize((length + 7) / 8);
  if (buffers.width != 0) buffers.values.resize(length * buffers.width);
  if (buffers.has_offsets) buffers.offsets.resize(length, end_offset(id));
  buffers.length = length;
}

void RowGroup::append(const Row& row) {
  // A store of a char could change any member, so the compiler would read each one again.
  Buffers* const columns = buffers_.data();
  std::size_t bytes = bytes_;
  // With many open files, the ends of these buffers are not in the CPU's cache. Their loads can overlap.
  for (const Cell& cell : row.cells) {
    const Buffers& buffers = columns[cell.column];
    __builtin_prefetch(buffers.validity.data() + buffers.validity.size(), 1);
    __builtin_prefetch(buffers.values.data() + buffers.values.size(), 1);
    if (buffers.has_offsets) __builtin_prefetch(buffers.offsets.data() + buffers.offsets.size(), 1);
  }
  for (const Cell& cell : row.cells) {
    Buffers& buffers = columns[cell.column];
    if (!buffers.is_member) {
      bytes += buffers.member_bytes;
    } else if (buffers.length + 1 < columns[buffers.parent].length) {
      fill_nulls(cell.column, columns[buffers.parent].length - 1);
    }
    const std::size_t bit = buffers.length++ % 8;
    if (bit == 0) buffers.validity += '\0';
    char& bits = buffers.validity.back();
    if (buffers.has_offsets) {
      buffers.offsets.push_back(end_offset(cell.column));
      buffers.values.append(cell.bytes.data(), cell.bytes.size(), cell.bytes.size());
      bytes += cell.bytes.size();
    } else if (buffers.width != 0) {
      buffers.values.append(cell.fixed.data(), buffers.width, cell.fixed.size());
    }
    if (!cell.is_null) bits = static_cast<char>(bits | 1 << bit);
  }
  bytes_ = bytes;
}

std::size_t RowGroup::expected_length(ColumnId id) const {
  const ColumnId parent = (*schema_)[id].parent;
  return buffers_[(*schema_)[parent].type == TypeKind::kStruct ? parent : id].length;
}

ExportedRows::ExportedRows(RowGroup& group, const FileLayout& layout) : group_(group) {
  add_column(nullptr, kRoot, layout);
  for (Node& node : nodes_) {
    node.schema.n_children = node.array.n_children = static_cast<std::int64_t>(node.child_schemas.size());
    node.schema.children = node.child_schemas.data();
    node.array.children = node.child_arrays.data();
  }
  array()->null_count = 0;
}

ExportedRows::Node& ExportedRows::add_node(Node* parent, const char* name, std::string format, std::size_t length,
                                           std::vector<const void*> buffers) {
  Node& node = nodes_.emplace_back();
  node.format = std::move(format);
  node.buffers = std::move(buffers);
  node.schema.format = node.format.c_str();
  node.schema.name = name;
  node.schema.flags = ARROW_FLAG_NULLABLE;
  node.schema.release = release_borrowed<ArrowSchema>;
  node.array.length = static_cast<std::int64_t>(length);
  node.array.null_count = node.buffers.empty() ? node.array.length : -1;
  node.array.n_buffers = static_cast<std::int64_t>(node.buffers.size());
  node.array.buffers = node.buffers.data();
  node.array.release = release_borrowed<ArrowArray>;
  if (parent != nullptr) {
    parent->child_schemas.push_back(&node.schema);
    parent->child_arrays.push_back(&node.array);
  }
  return node;
}

void ExportedRows::add_nulls(Node* parent, const char* name, const Type& type, std::size_t length) {
  // One block of zeros serves as the validity bits, the offsets and the values.
  std::vector<const void*> pointers;
  if (zeros_.empty() || zeros_.back().size() <= length) zeros_.emplace_back(length + 1);
  if (type.kind != TypeKind::kUnknown) pointers.assign(type.kind == TypeKind::kString ? 3 : 2, zeros_.back().data());
  add_node(parent, name, arrow_format({.type = type.kind, .scale = type.scale}), length, std::move(pointers));
}

void ExportedRows::add_column(Node* parent, ColumnId id, const FileLayout& layout) {
  if (layout.omits(*group_.schema_, id)) return;
  const Column& column = (*group_.schema_)[id];
  group_.fill_nulls(id, group_.expected_length(id));
  RowGroup::Buffers& buffers = group_.buffers_[id];
  if (column.type == TypeKind::kUnknown) return add_nulls(parent, column.name.c_str(), layout.type_of(*group_.schema_, id), buffers.length);
  if (column.type == TypeKind::kBool) pack_booleans(buffers.values);
  if (buffers.has_offsets) buffers.offsets.push_back(group_.end_offset(id));
  // Arrow reads whole words, which a short string's own storage does not align.
  buffers.validity.reserve(std::max<std::size_t>(buffers.validity.capacity(), 32));
  buffers.values.reserve_more(0);
  std::vector<const void*> pointers{buffers.validity.data()};
  if (buffers.has_offsets) pointers.push_back(buffers.offsets.data());
  if (column.type < TypeKind::kList) pointers.push_back(buffers.values.data());
  Node* node = &add_node(parent, column.name.c_str(), arrow_format(column), buffers.length, std::move(pointers));
  if (column.type == TypeKind::kJson) node->schema.metadata = kJsonExtension.data();
  if (column.type == TypeKind::kMap) {
    node = &add_node(node, "key_value", "+s", group_.buffers_[column.children.front()].length, {nullptr});
    node->schema.flags = node->array.null_count = 0;
  }
  for (const ColumnId child : column.children) add_column(node, child, layout);
  if (column.type == TypeKind::kMap) node->child_schemas.front()->flags = node->child_arrays.front()->null_count = 0;
  // Parquet has no group without members.
  if (column.type == TypeKind::kStruct && node->child_schemas.empty())
    add_nulls(node, "_empty", {.kind = layout.allows_null_type ? TypeKind::kUnknown : TypeKind::kString}, buffers.length);
}

}  // namespace sluice::parquet
