// SPDX-License-Identifier: Apache-2.0
#include "binlog/table_map.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "binlog/bytes.hpp"
#include "binlog/wire_type.hpp"

namespace sluice::mysql_cdc {
namespace {

enum class MapField : std::uint8_t {
  kSigns = 1,
  kDefaultCharset = 2,
  kCharsets = 3,
  kNames = 4,
  kSetLabels = 5,
  kEnumLabels = 6,
  kKey = 8,
  kPrefixKey = 9,
  kLabelDefaultCharset = 10,
  kLabelCharsets = 11
};

constexpr std::size_t kMapColumnsMax = 8192;
constexpr std::uint64_t kBinaryCollation = 63;

std::uint32_t checked_size(std::uint32_t value, std::uint32_t least, std::uint32_t most) {
  if (value < least || value > most) throw Undecodable("a column has an invalid size");
  return value;
}

// CHAR, ENUM and SET. Two inverted bits of the real type extend the length.
Column read_string_type(ByteReader& metadata, Encoding& encoding) {
  const std::uint32_t first = metadata.byte();
  const std::uint32_t length = metadata.byte() | ((~first & 0x30U) << 4U);
  const auto real = static_cast<WireType>(first | 0x30U);
  if (real == WireType::kEnum || real == WireType::kSet) {
    encoding.width = checked_size(length, 1, 8);
    return {.type = real == WireType::kEnum ? Type::kEnum : Type::kSet};
  }
  encoding.width = length > 0xFF ? 2 : 1;
  return {.type = Type::kChar, .length = length};
}

// The length of a string is still in bytes.
Column read_column_type(WireType type, ByteReader& metadata, Encoding& encoding) {
  using enum WireType;
  encoding.compressed = type == kCompressedBlob || type == kCompressedVarchar;
  switch (type) {
    case kTiny:
    case kShort:
    case kInt24:
    case kLong:
    case kLongLong:
      return {.type = Type::kInteger, .length = type == kInt24 ? 3U : type == kLong ? 4U : static_cast<std::uint32_t>(type)};
    case kFloat:
    case kDouble:
      metadata.byte();
      return {.type = type == kFloat ? Type::kFloat : Type::kDouble};
    case kDecimal:
      return {.type = Type::kDecimal, .length = metadata.byte(), .scale = metadata.byte()};
    case kBit: {
      const std::uint32_t odd_bits = metadata.byte();
      return {.type = Type::kBit, .length = checked_size(odd_bits + (8U * metadata.byte()), 1, 64)};
    }
    case kYear:
    case kDate:
      return {.type = type == kYear ? Type::kYear : Type::kDate};
    case kTime:
    case kDateTime:
    case kTimestamp:
      return {.type = type == kTime       ? Type::kTime
                      : type == kDateTime ? Type::kDateTime
                                          : Type::kTimestamp,
              .length = checked_size(metadata.byte(), 0, 6)};
    case kVarchar:
    case kCompressedVarchar: {
      const auto length = static_cast<std::uint32_t>(metadata.little(2));
      encoding.width = length > 0xFF ? 2 : 1;
      return {.type = Type::kVarchar, .length = length - (encoding.compressed ? 1 : 0)};
    }
    case kString:
      return read_string_type(metadata, encoding);
    case kBlob:
    case kCompressedBlob:
    case kJson:
    case kGeometry:
    case kVector:
      encoding.width = checked_size(metadata.byte(), 1, 4);
      return {.type = type == kJson ? Type::kJson : type == kGeometry ? Type::kGeometry : type == kVector ? Type::kVector : Type::kText};
    default:
      throw Undecodable(fmt::format("a column has the unsupported type {}", static_cast<int>(type)));
  }
}

// Applies the optional metadata. Most of its lists have an entry only for the columns of certain types.
class MapMetadata {
 public:
  MapMetadata(ByteReader in, TableMap& map, const CharsetLookup& charsets) : map_(map), charsets_(charsets) {
    while (!in.empty()) {
      const auto field = static_cast<MapField>(in.byte());
      fields_[field] = in.take(in.packed());
    }
  }

  [[nodiscard]] bool is_full() const { return fields_.contains(MapField::kNames); }

  // MySQL's minimal metadata has the signs and the character sets of strings. By default MariaDB logs neither.
  void complete(const std::vector<KnownColumn>& known, bool is_mariadb) {
    if (known.size() != map_.columns.size()) throw Undecodable("its row has other columns than the table's definition");
    for (std::size_t i = 0; i < known.size(); ++i) {
      Column& column = map_.columns[i];
      column.name = known[i].column.name;
      column.is_unnamed = known[i].column.is_unnamed;
      column.is_unsigned = column.type == Type::kInteger && known[i].column.is_unsigned;
      column.key_position = known[i].column.key_position;
      column.labels = known[i].column.labels;
      map_.encodings[i].charset = known[i].charset != nullptr ? known[i].charset : &charsets_(kBinaryCollation);
    }
    if (fields_.contains(MapField::kSigns)) read_signs();
    if (fields_.contains(MapField::kDefaultCharset) || fields_.contains(MapField::kCharsets)) read_string_charsets(is_mariadb);
    apply_string_charsets();
    for (std::size_t i = 0; i < known.size(); ++i) {
      if (!known[i].column.is_unnamed && !fits(map_.columns[i], known[i].column))
        throw Undecodable(fmt::format("its column {} has another type than in the table's definition", known[i].column.name));
    }
  }

  void apply(bool is_mariadb) {
    ByteReader names(fields_[MapField::kNames]);
    for (Column& column : map_.columns) column.name = names.take(names.packed());
    read_signs();
    read_string_charsets(is_mariadb);
    read_charsets(of_types({Type::kEnum, Type::kSet}), MapField::kLabelDefaultCharset, MapField::kLabelCharsets);
    apply_string_charsets();
    read_labels(Type::kEnum, MapField::kEnumLabels);
    read_labels(Type::kSet, MapField::kSetLabels);
    const bool has_prefixes = fields_.contains(MapField::kPrefixKey);
    ByteReader key(fields_[has_prefixes ? MapField::kPrefixKey : MapField::kKey]);
    for (std::uint32_t position = 1; !key.empty(); ++position) {
      map_.columns[read_index(key, map_.columns.size())].key_position = position;
      if (has_prefixes) key.packed();
    }
  }

 private:
  static std::size_t read_index(ByteReader& in, std::size_t count) {
    const std::uint64_t index = in.packed();
    if (index >= count) throw Undecodable("its metadata refers to a missing column");
    return index;
  }

  [[nodiscard]] std::vector<std::size_t> of_types(std::initializer_list<Type> types) const {
    std::vector<std::size_t> found;
    for (std::size_t i = 0; i < map_.columns.size(); ++i) {
      if (std::ranges::count(types, map_.columns[i].type) > 0) found.push_back(i);
    }
    return found;
  }

  static bool fits(const Column& logged, const Column& declared) {
    if (declared.type >= Type::kUuid) return logged.type == Type::kBinary && logged.length == declared.length;
    return logged.type_name() == declared.type_name();
  }

  void read_string_charsets(bool is_mariadb) {
    read_charsets(of_types({Type::kChar, Type::kVarchar, Type::kText, is_mariadb ? Type::kGeometry : Type::kVector}),
                  MapField::kDefaultCharset, MapField::kCharsets);
  }

  void apply_string_charsets() {
    for (const std::size_t i : of_types({Type::kChar, Type::kVarchar, Type::kText})) {
      Column& column = map_.columns[i];
      const Charset& charset = *map_.encodings[i].charset;
      column.length /= charset.character_bytes_max();
      if (charset.is_binary())
        column.type = column.type == Type::kChar ? Type::kBinary : column.type == Type::kText ? Type::kBlob : Type::kVarbinary;
    }
  }

  void read_signs() {
    const auto numeric = of_types({Type::kInteger, Type::kDecimal, Type::kFloat, Type::kDouble, Type::kYear});
    const std::string_view bits = ByteReader(fields_[MapField::kSigns]).take((numeric.size() + 7) / 8);
    for (std::size_t i = 0; i < numeric.size(); ++i) {
      Column& column = map_.columns[numeric[i]];
      column.is_unsigned = column.type == Type::kInteger && bit_at(bits, i ^ 7U);  // the highest bit comes first
    }
  }

  void read_charsets(const std::vector<std::size_t>& columns, MapField with_default, MapField listed) {
    const bool has_default = fields_.contains(with_default);
    ByteReader in(fields_[has_default ? with_default : listed]);
    const std::uint64_t usual = has_default ? in.packed() : 0;
    for (const std::size_t i : columns) map_.encodings[i].charset = &charsets_(has_default ? usual : in.packed());
    while (!in.empty()) {
      Encoding& exception = map_.encodings[columns[read_index(in, columns.size())]];
      exception.charset = &charsets_(in.packed());
    }
  }

  void read_labels(Type type, MapField field) {
    ByteReader in(fields_[field]);
    for (const std::size_t i : of_types({type})) {
      for (std::uint64_t left = in.packed(); left > 0; --left)
        map_.encodings[i].charset->append_utf8(in.take(in.packed()), map_.columns[i].labels.emplace_back());
    }
  }

  TableMap& map_;
  const CharsetLookup& charsets_;
  std::map<MapField, std::string_view> fields_;
};

}  // namespace

TableMapHeader TableMapHeader::parse(std::string_view body) {
  ByteReader in(body);
  const std::uint64_t id = in.little(6);
  in.take(2);  // flags
  const auto name = [&] {
    const std::string_view text = in.take(in.byte());
    in.take(1);
    return text;
  };
  return {.id = id, .database = name(), .table = name(), .definition = in.rest()};
}

bool TableMap::has_names(std::string_view definition) {
  ByteReader in(definition);
  const std::size_t count = in.take(in.packed()).size();
  in.take(in.packed());
  in.take((count + 7) / 8);
  for (; !in.empty(); in.take(in.packed())) {
    if (static_cast<MapField>(in.byte()) == MapField::kNames) return true;
  }
  return false;
}

TableMap TableMap::parse(std::string_view definition, bool is_mariadb, const CharsetLookup& charsets, const ColumnLookup& known) {
  ByteReader in(definition);
  const std::string_view types = in.take(in.packed());
  if (types.empty() || types.size() > kMapColumnsMax) throw Undecodable("it has an invalid number of columns");
  ByteReader metadata(in.take(in.packed()));
  const std::string_view nullable = in.take((types.size() + 7) / 8);
  TableMap map;
  for (std::size_t i = 0; i < types.size(); ++i) {
    map.columns.push_back(read_column_type(static_cast<WireType>(types[i]), metadata, map.encodings.emplace_back()));
    map.columns.back().nullable = bit_at(nullable, i);
  }
  MapMetadata optional(in, map, charsets);
  if (optional.is_full()) {
    optional.apply(is_mariadb);
  } else {
    optional.complete(known ? known(types.size()) : std::vector<KnownColumn>(), is_mariadb);
  }
  return map;
}

}  // namespace sluice::mysql_cdc
