// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/column_type.hpp"

#include <charconv>
#include <map>

namespace sluice::mysql {

ColumnType ColumnType::parse(std::string_view text) {
  static const std::map<std::string_view, std::int64_t> kBytes = {{"tinytext", 0xFF}, {"text", 0xFFFF}, {"mediumtext", 0xFFFFFF},
                                                                  {"tinyblob", 0xFF}, {"blob", 0xFFFF}, {"mediumblob", 0xFFFFFF}};
  ColumnType type{.name = std::string(text),
                  .base = std::string(text.substr(0, text.find_first_of("( "))),
                  .is_unsigned = text.find(" unsigned") != std::string_view::npos};
  const auto read_after = [&](char mark, std::int64_t& number) {
    if (const std::size_t at = text.find(mark); at != std::string_view::npos)
      std::from_chars(text.data() + at + 1, text.data() + text.size(), number);
  };
  read_after('(', type.length);
  read_after(',', type.scale);
  if (const auto bytes = kBytes.find(type.base); bytes != kBytes.end()) type.length = bytes->second;
  if (type.base == "year") type.name = type.base;
  if (type.base == "vector") type.length *= static_cast<std::int64_t>(sizeof(float));
  if (type.integer_bits() != 0 && text != "tinyint(1)") type.name = type.base + (type.is_unsigned ? " unsigned" : "");
  return type;
}

unsigned ColumnType::integer_bits() const {
  static const std::map<std::string_view, unsigned> kBits = {
      {"tinyint", 8}, {"smallint", 16}, {"mediumint", 24}, {"int", 32}, {"bigint", 64}};
  const auto bits = kBits.find(base);
  return bits == kBits.end() ? 0 : bits->second;
}

bool is_geometry(std::string_view base) {
  return base.starts_with("geom") || base.ends_with("point") || base.ends_with("linestring") || base.ends_with("polygon");
}

}  // namespace sluice::mysql
